/** The explorer on a site without a server: Python answers, in a worker of this browser. */

import { explorer, go } from "./explorer.js";

const worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });

explorer.answer = (query) =>
  new Promise((resolve, reject) => {
    worker.onmessage = ({ data }) => ("html" in data ? resolve(data.html) : reject(data.error));
    worker.onerror = () => reject("Python could not be loaded");
    worker.postMessage(query);
  });

go(location.search.slice(1), false);
