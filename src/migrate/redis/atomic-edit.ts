import { limits } from "../../base/limits.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { SendCommand } from "../cluster-keys.ts";

export type Words = readonly RequestArgument[];

/** The assumed size of an argument without its contents. It limits the number of arguments. */
const argumentBytes = 8;

/**
 * Executes the commands in ARGV[2..], each of which is preceded by its length. Returns 0 instead if the expiry time of KEYS[1]
 * is not ARGV[1], as after an eviction. Redis does not roll back a script, so unknown and denied commands are detected first.
 */
const editScript = `if redis.call("PEXPIRETIME", KEYS[1]) ~= tonumber(ARGV[1]) then return 0 end
for _, run in ipairs({redis.acl_check_cmd, redis.call}) do
  local at = 2
  while ARGV[at] do
    local last = at + ARGV[at]
    if not run(unpack(ARGV, at + 1, last)) and run ~= redis.call then return 0 end
    at = last + 1
  end
end
return 1`;

/** Collects the commands of an edit. Returns undefined as soon as they exceed the size of one part. */
export function editOf(commands: Iterable<Words>): Words[] | undefined {
  const edit: Words[] = [];
  let bytes = 0;
  for (const words of commands) {
    for (const word of words) bytes += argumentBytes + (Buffer.isBuffer(word) ? word : String(word)).length;
    if (bytes > limits.importPartBytes) return undefined;
    edit.push(words);
  }
  return edit;
}

/** Applies an edit to `key` atomically, if PEXPIRETIME still returns `deadline`. Resolves with whether it has succeeded. */
export async function applyEdit(
  ask: SendCommand,
  key: Buffer,
  deadline: number,
  edit: readonly Words[],
): Promise<boolean> {
  const commands = edit.flatMap((words) => [words.length, ...words]);
  return (await ask(["EVAL", editScript, 1, key, deadline, ...commands])) === 1;
}

/** Splits the elements of a command, because a script can pass only about 8,000 arguments to a command of Redis. */
export function* batchesOf<T>(elements: readonly T[]): Iterable<T[]> {
  const batchElements = 100;
  for (let at = 0; at < elements.length; at += batchElements) yield elements.slice(at, at + batchElements);
}
