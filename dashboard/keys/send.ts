/** Sends the write of a dialog at most once, and only if its condition holds. In a session, it can be retried safely. */
import type { CheckedRequest, CommandsResponse, Value } from "../../src/http/api.ts";
import { ask, call, callAll, Failure, failureOf, isError, isForbidden, post } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { items } from "../parts/text.ts";
import { Conflict, Unconfirmed } from "../parts/write-failures.ts";
import { type Check, checkScript, type Write } from "./writes.ts";

/** A write whose reply was lost can be retried for this long. */
const sessionTtlMs = 900_000;
/** A transaction is repeated this often if other clients write to its key between WATCH and EXEC. */
const transactionsMax = 10;
/** The errors that a write itself causes. Any other error of a retry says nothing about the first attempt. */
const executionError = /^(ERR(?! unknown command)|WRONGTYPE|BUSYGROUP|NOGROUP) /;

/** The errors after which a retry in the same session cannot tell the outcome. */
const finalDoubt = /^(NOSESSION|REPLY_NOT_KEPT|OUTDATED_SEQUENCE) /;

/** Executes a write and resolves with its reply. Rejects with `Conflict`, `Unconfirmed` or another `Failure`. */
export async function send(db: number, write: Write): Promise<Value> {
  const { words, check } = write;
  const session = await openSession(db);
  let [sequence, hasScripts] = [0, true];
  const request = async (prefix: readonly Bytes[], isRetry: boolean): Promise<Value> => {
    if (check && !hasScripts) return transact(db, check, words, prefix, isRetry);
    const command = [...prefix, ...(check ? checkScript(check, words) : words)];
    const [reply = null] = await callAll(cluster.base, db, [command.map(wire)]);
    if (!check || !isError(reply) || !isForbidden(reply)) return reply;
    // A refused command does not consume its sequence number.
    hasScripts = false;
    return request(prefix, isRetry);
  };
  const attempt = async (isRetry: boolean): Promise<Value> => {
    if (!isRetry) sequence++;
    const prefix = session === undefined ? [] : ["SESSION", "ID", session, `${sequence}`, `${sequence}`];
    const retry = session === undefined ? undefined : () => attempt(true);
    const reply = await request(prefix, isRetry).catch((error: unknown) => {
      throw error instanceof Failure && !error.isInDoubt && !isRetry
        ? error
        : new Unconfirmed((error as Error).message, retry);
    });
    if (isError(reply) && (failureOf(reply).isInDoubt || (isRetry && !executionError.test(reply.error))))
      throw new Unconfirmed(failureOf(reply).message, finalDoubt.test(reply.error) ? undefined : retry);
    if (reply === "interrupted" && sequence < transactionsMax) return attempt(false);
    // A session that cannot be closed expires.
    if (session !== undefined) callAll(cluster.base, db, [["SESSION", "CLOSE", session]]).catch(() => {});
    if (reply !== "interrupted") return resultOf(db, write, reply);
    throw new Failure(
      "Other clients write to this key too often, so nothing was saved. Try again, or use a user with permission for EVAL.",
    );
  };
  return attempt(false);
}

/** Resolves with the ID of a new session, or undefined if the user or the cluster cannot have one. */
async function openSession(db: number): Promise<string | undefined> {
  try {
    return String(await call(cluster.base, db, "SESSION", "OPEN", sessionTtlMs));
  } catch (error) {
    const { isTemporary, message } = error as Failure;
    if (!isTemporary || message.startsWith("BUSY ")) return undefined;
    throw new Failure(`The change was not sent. ${message}`);
  }
}

/** Does the work of `checkScript` with WATCH and MULTI. Resolves with "interrupted" if the key was written. */
async function transact(
  db: number,
  check: Check,
  words: readonly Bytes[],
  prefix: readonly Bytes[],
  isRetry: boolean,
): Promise<Value> {
  const exec = [...prefix, "EXEC"];
  const body: CheckedRequest = {
    db,
    commands: [["WATCH", check.words[1]!], check.words, ["MULTI"], words, exec].map((one) => one.map(wire)),
    expected: ["OK", typeof check.reply === "number" ? check.reply : wire(check.reply), "OK"],
  };
  let { replies } = await ask<CommandsResponse>(cluster.base, "commands/checked", post(body));
  const failed = replies.find(isError);
  if (failed && isForbidden(failed) && /'(watch|multi|exec)'/i.test(failed.error))
    throw new Failure(
      `Besides ${words[0]}, this change needs permission for EVAL, or for WATCH, MULTI and EXEC.`,
    );
  if (failed) return failed;
  if (replies.length < body.commands.length) {
    if (!isRetry) return "changed";
    // The first attempt may be the cause. If it was applied, its number returns its reply instead of these two.
    const commands = [["MULTI"], check.words, check.words, exec];
    replies = await callAll(
      cluster.base,
      db,
      commands.map((one) => one.map(wire)),
    );
  }
  const result = replies.at(-1) ?? null;
  if (result === null) return "interrupted";
  return !Array.isArray(result) ? result : result.length === 1 ? items(result)[0]! : "changed";
}

async function resultOf(db: number, { words, ifNone, conflict }: Write, reply: Value): Promise<Value> {
  if (isError(reply))
    throw reply.error.startsWith("WRONGTYPE ") ? new Conflict(conflict) : failureOf(reply, words);
  const isNone = reply === 0 || reply === null || (Array.isArray(reply) && reply.length === 0);
  const outcome = isNone ? ifNone : reply;
  if (outcome === "changed") throw new Conflict(conflict);
  if (outcome !== "exists") return reply;
  // HSETEX replies 0 both if the field exists and if the key does not.
  if (isNone && (await call(cluster.base, db, "TYPE", wire(words[1]!))) === "none") throw new Conflict();
  throw new Failure(
    "This name already exists in the key, so nothing was saved. Edit that one, or choose another name.",
  );
}
