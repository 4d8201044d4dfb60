/** Runs `model_check.explorer.answers` in Pyodide, so that a search does not freeze the page. */

const PYTHON = new URL("../python/", import.meta.url);

/** @returns {Promise<(query: string) => string>} */
async function start() {
  const packages = fetch(new URL("packages.zip", PYTHON)).then((each) => each.arrayBuffer());
  const { loadPyodide } = await import(new URL("pyodide.mjs", PYTHON).href);
  const python = await loadPyodide();
  python.unpackArchive(await packages, "zip");
  return python.runPython(`
    from model_check.explorer.answers import ExplorerPages
    pages = ExplorerPages("reference", site="../")
    lambda query: pages.answer(query, is_part=True).html
  `);
}

const started = start();

addEventListener("message", async ({ data }) => {
  try {
    postMessage({ html: (await started)(data) });
  } catch (error) {
    postMessage({ error: String(error) });
  }
});
