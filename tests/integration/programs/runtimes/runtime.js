// Uses what a server on Node.js does: its pool of threads, sockets, workers and children.

const { execSync } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs/promises");
const http = require("node:http");
const { Worker } = require("node:worker_threads");

async function main(folder) {
  await fs.writeFile(`${folder}/file`, "content", { flush: true });
  await fs.copyFile(`${folder}/file`, `${folder}/copy`);
  const server = http.createServer(async (_, reply) => reply.end(await fs.readFile(`${folder}/copy`)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const [reply] = await once(http.get(`http://127.0.0.1:${server.address().port}`), "response");
  console.log(String(await once(reply, "data")));
  console.log(await once(new Worker("process.exit(3)", { eval: true }), "exit"));
  console.log(execSync("echo child").toString().trim());
  process.exit(0);
}

main(process.argv[2]);
