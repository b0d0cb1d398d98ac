import type { IncomingMessage, RequestOptions } from "node:http";
import { KvorumError } from "../../base/errors.ts";
import { HostLookup } from "./host-lookup.ts";

export interface RequestBody {
  /** Yields the body in chunks. Each chunk is valid only until the next one is requested. */
  pieces(): AsyncIterable<Buffer> | Iterable<Buffer>;
}

/**
 * Sends one HTTP request and resolves with the response, which may arrive before the body is sent. Redirects
 * are not followed. Uses node:http, since `fetch` copies each body and adds tens of MB of resident memory.
 */
export async function exchange(
  url: URL,
  options: RequestOptions,
  body: RequestBody | undefined,
): Promise<IncomingMessage> {
  const { request } = await (url.protocol === "https:" ? import("node:https") : import("node:http"));
  const host = new HostLookup();
  const outgoing = request(url, { ...options, lookup: host.lookup }).on("close", () => host.cancel());
  let response: IncomingMessage | undefined;
  outgoing.on("timeout", () => (response ?? outgoing).destroy(new Error("the request timed out")));
  let isStopped = false;
  let wake = (): void => {};
  const answered = new Promise<IncomingMessage>((resolve, reject) => {
    outgoing.on("error", reject).on("response", (incoming) => {
      response = incoming;
      // After a refusal, the connection may still expect the rest of the body.
      if (incoming.statusCode! > 299) incoming.on("close", () => outgoing.destroy());
      resolve(incoming);
    });
  });
  const stop = (): void => {
    isStopped = true;
    wake();
  };
  answered.then(({ statusCode }) => statusCode! > 299 && stop(), stop);
  outgoing.on("close", stop);
  try {
    for await (const piece of body?.pieces() ?? []) {
      if (isStopped) return answered;
      // The chunk's buffer is reused, so wait until the socket has written all of it.
      await new Promise<void>((resolve) => {
        wake = resolve;
        outgoing.write(piece, () => resolve());
      });
    }
  } catch (error) {
    outgoing.destroy();
    throw new KvorumError("ERR", (error as Error).message, { cause: error });
  }
  outgoing.end();
  return answered;
}
