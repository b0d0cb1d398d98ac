import assert from "node:assert/strict";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** The connections of a scenario. `worker` may block, and `operator` never does. */
interface Clients {
  readonly worker: RawClient;
  readonly operator: RawClient;
}

type Scenario = (clients: Clients) => Promise<unknown>;

function script(source: string, command = "eval"): Scenario {
  return ({ worker }) => worker.call(command, source, 0);
}

/** Runs `action` while the worker is blocked in `request`, and waits for the worker's reply. */
function whileBlocked(
  request: string,
  action: (operator: RawClient, id: number) => Promise<unknown>,
): Scenario {
  return async ({ worker, operator }) => {
    const id = Number(await worker.call("client", "id"));
    worker.send(encodeRequest(request.split(" ")));
    await until(async () => String(await operator.call("info", "clients")).includes("blocked_clients:1"));
    await action(operator, id);
    await worker.reply();
  };
}

const scenarios: Readonly<Record<string, Scenario>> = {
  "a raised command error": script("return redis.call('lpush', 'text', 1)"),
  "a returned command error": script("return redis.pcall('lpush', 'text', 1)"),
  "an ignored command error": script("redis.pcall('lpush', 'text', 1) return 1"),
  "two command errors": script("local e = redis.pcall('incr', 'text') redis.pcall('select', 99) error(e)"),
  "a rejected write": script("return redis.call('set', 'k', 1)", "eval_ro"),
  "a wrong number of arguments": script("redis.pcall('get') return 1"),
  "an unknown command": script("return redis.call('nonsense')"),
  "the script's own error": script("return redis.error_reply('MINE no')"),
  "the script's own raised error": script("error(redis.error_reply('MINE no'))"),
  "a script of a restricted user": async (clients) => {
    await clients.worker.call("auth", "restricted", "any");
    await script("redis.call('get', 'text') return redis.call('incr', 'n')")(clients);
    await clients.worker.call("auth", "default", "any");
  },
  "a blocking command that does not block": async ({ worker }) => {
    await worker.call("rpush", "jobs", 1);
    await worker.call("blpop", "jobs", 0);
  },
  "a blocked command that is served": whileBlocked("blpop jobs 0", (to) => to.call("rpush", "jobs", 1)),
  "a blocked command that fails": whileBlocked("blmove jobs text left left 0", (to) =>
    to.call("rpush", "jobs", 1),
  ),
  "a blocked command that is cancelled": whileBlocked("brpop none 0", (to, id) =>
    to.call("client", "unblock", id, "error"),
  ),
};

/** Checks that the node at this address records the same statistics and slow log as Redis in each scenario. */
export async function recordsAsRedis(port: number, host?: string): Promise<void> {
  await using reference = await startRedis();
  assert.deepEqual(await recordsOf(port, host), await recordsOf(reference.port));
}

async function recordsOf(port: number, host?: string): Promise<Record<string, string[]>> {
  using worker = await RawClient.connect(port, host);
  using operator = await RawClient.connect(port, host);
  await operator.call("set", "text", "a");
  await operator.call("acl", "setuser", "restricted", "on", "nopass", "~*", "+@all", "-incr");
  await operator.call("config", "set", "slowlog-log-slower-than", 0, "slowlog-max-len", 100_000);
  const records: Record<string, string[]> = {};
  for (const [title, run] of Object.entries(scenarios)) {
    await operator.call("config", "resetstat");
    await operator.call("slowlog", "reset");
    await run({ worker, operator });
    const counters = String(await operator.call("info", "commandstats", "errorstats"))
      .split("\r\n")
      // INFO is polled, and Redis 7.0 attributes the error of an unblocked command to CLIENT UNBLOCK too.
      .filter((line) => /^(cmd|error)stat_(?!info|client)/.test(line))
      .map((line) => line.replace(/usec=.*?,usec_per_call=.*?,/, ""));
    const entries = (await operator.call("slowlog", "get", -1)) as [number, number, number, string[]][];
    // Only Redis logs the commands of a script separately, and Redis 7.0 omits the cancelled BRPOP.
    const logged = entries
      .map((entry) => entry[3][0]!)
      .filter((name) => /^(bl|eval|rpush|kvorum)/i.test(name));
    records[title] = [...counters.sort(), ...logged];
  }
  return records;
}
