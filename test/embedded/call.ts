import type { Address } from "../../src/base/address.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** Sends one command on a new connection, without any retry. */
export async function call({ host, port }: Address, ...args: readonly (string | number)[]): Promise<Reply> {
  using client = await RawClient.connect(port, host);
  return await client.call(...args);
}
