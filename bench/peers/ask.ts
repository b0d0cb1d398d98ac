import { connect } from "../../src/client/connection/connection.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { systemDialer } from "../../src/platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";

/** The timeout, long enough for a server that was just flooded or that saves all data before replying. */
const answerMs = 120_000;

/** Sends one command on a new connection. Throws on an error reply. */
export async function ask(port: number, ...words: readonly string[]): Promise<Reply> {
  const connection = await connect(
    { host: "127.0.0.1", port, bulkForm: "text", connectMs: answerMs, callMs: answerMs },
    { dialer: systemDialer, clock: systemClock },
  );
  try {
    const reply = await connection.call(words);
    if (reply instanceof ReplyError) throw new Error(`${words.join(" ")}: ${reply.message}`);
    return reply;
  } finally {
    await connection.close();
  }
}

/** Returns a numeric INFO field, or undefined if the server does not have it. */
export async function infoNumber(port: number, field: string): Promise<number | undefined> {
  return fieldOf(String(await ask(port, "INFO")), field);
}

export function fieldOf(info: string, field: string): number | undefined {
  const value = Number(textOf(info, field));
  return Number.isFinite(value) ? value : undefined;
}

export function textOf(info: string, field: string): string | undefined {
  const line = info.split(/\r?\n/).find((each) => each.startsWith(`${field}:`));
  return line?.slice(field.length + 1);
}

/** Returns the Raft term of a kvorum node. */
export async function termAt(port: number): Promise<number> {
  const status = (await ask(port, "KVORUM", "STATUS")) as Map<unknown, unknown>;
  return Number(status.get("term"));
}
