/** The service worker that receives files from the share menu of a phone: see `inbox.ts`. */
import { putIntoInbox } from "./inbox.ts";

type FetchEvent = Event & { request: Request; respondWith: (answer: Promise<Response>) => void };

addEventListener("fetch", (event) => {
  const fetching = event as FetchEvent;
  fetching.respondWith(receive(fetching.request));
});

async function receive(request: Request): Promise<Response> {
  try {
    const values = request.method === "POST" ? (await request.formData()).getAll("files") : [];
    const files = values.filter((value) => value instanceof File).filter(({ name }) => name !== "");
    if (files.length > 0) await putIntoInbox(files);
    return Response.redirect("./", 303);
  } catch (error) {
    const text = `The files were not added: ${error}\nOpen ring, and choose them with "Add files".`;
    return new Response(text, { status: 500 });
  }
}
