import { connect } from "./connect.ts";

/** One large request, or a transaction, as an application framework sends it. */
export interface BulkOperation {
  readonly name: string;
  /** The commands, encoded in advance so that the time of the client is not measured. */
  readonly request: Buffer;
  /** The number of keys afterwards, which shows that the operation did its work. */
  readonly keysAfter: number;
}

type Command = readonly (string | number)[];

/** Returns operations on `size` keys or elements. Each continues with the data that the previous one left. */
export function bulkOperations(size: number): BulkOperation[] {
  const each = <T>(make: (i: number) => T): T[] => Array.from({ length: size }, (_, i) => make(i));
  const keys = each((i) => `view:${i}`);
  const value = "x".repeat(64);
  const operation = (name: string, keysAfter: number, commands: readonly Command[]): BulkOperation => {
    return { name, keysAfter, request: Buffer.from(commands.map(encode).join(""), "latin1") };
  };
  return [
    operation("MULTI of SET EX", size, [
      ["MULTI"],
      ...keys.map((key) => ["SET", key, value, "EX", 3600]),
      ["EXEC"],
    ]),
    operation("MGET", size, [["MGET", ...keys]]),
    operation("KEYS in a script", size, [["EVAL", "return #redis.call('KEYS', 'view:*')", 0]]),
    operation("DEL", 0, [["DEL", ...keys]]),
    operation("HSET", 1, [["HSET", "hash", ...keys.flatMap((key) => [key, value])]]),
    operation("ZADD", 2, [["ZADD", "delayed", ...each((i) => [i, `job:${i}`]).flat()]]),
    operation("move due jobs by script", 2, [["EVAL", moveDueJobs, 2, "delayed", "queue"]]),
    operation("SORT STORE", 3, [["SORT", "queue", "ALPHA", "STORE", "sorted"]]),
    operation("empty a queue by script", 2, [["EVAL", emptyQueue, 1, "queue"]]),
  ];
}

/** Moves all due jobs from a sorted set to a list in one script, as Laravel's queue does. */
const moveDueJobs = `local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', '+inf')
redis.call('ZREMRANGEBYRANK', KEYS[1], 0, #due - 1)
for i = 1, #due, 100 do redis.call('RPUSH', KEYS[2], unpack(due, i, math.min(i + 99, #due))) end`;

/** Pops every job and deletes its data in one script, as RQ does. */
const emptyQueue = `for id in function() return redis.call('LPOP', KEYS[1]) or nil end do
  redis.call('DEL', 'data:' .. id)
end`;

function encode(command: Command): string {
  return `*${command.length}\r\n${command.map((word) => `$${String(word).length}\r\n${word}\r\n`).join("")}`;
}

/** Sends an operation and returns the milliseconds until its whole reply has arrived. Throws if it fails. */
export async function timeBulkOperation(
  port: number,
  { name, request, keysAfter }: BulkOperation,
): Promise<number> {
  const socket = await connect(port);
  const startMs = performance.now();
  socket.write(request);
  socket.write(encode(["DBSIZE"]) + encode(["QUIT"]));
  let tail = "";
  for await (const chunk of socket as AsyncIterable<Buffer>)
    tail = (tail + chunk.toString("latin1", Math.max(0, chunk.length - tailBytes))).slice(-tailBytes);
  const durationMs = performance.now() - startMs;
  if (/^-/m.test(tail) || !tail.endsWith(`:${keysAfter}\r\n+OK\r\n`))
    throw new Error(`${name} failed: ${tail}`);
  return durationMs;
}

/** The length of the end of the replies that is kept to check the outcome. It holds any error message. */
const tailBytes = 512;
