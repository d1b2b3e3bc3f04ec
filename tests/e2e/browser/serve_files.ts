/** A plain web server for files in memory. */

const types: Readonly<Record<string, string>> = { html: "text/html", js: "text/javascript", css: "text/css" };

/** A web server that runs until it is disposed of. */
export interface Served extends AsyncDisposable {
  readonly origin: string;
}

/** Serves files by their names, and `index.html` at `/`. */
export function serveFiles(files: Readonly<Record<string, string>>): Served {
  const server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen: () => {} }, (request) => {
    const name = new URL(request.url).pathname.slice(1) || "index.html";
    const text = files[name];
    const type = types[name.split(".").at(-1) ?? ""] ?? "";
    return text === undefined
      ? new Response(null, { status: 404 })
      : new Response(text, { headers: { "Content-Type": type } });
  });
  return { origin: `http://127.0.0.1:${server.addr.port}`, [Symbol.asyncDispose]: () => server.shutdown() };
}
