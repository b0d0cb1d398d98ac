import type { Address } from "../../../src/base/address.ts";
import { Running } from "../command-line.ts";
import type { Mode, WritingClient } from "./writing.ts";

/** A Python program that executes one command per input line, with tab-separated arguments. */
const program = `
import logging
import sys
from redis import Redis
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel

addresses = [(host, int(port)) for host, port in (text.rsplit(":", 1) for text in sys.argv[2:])]
connect = {
    "plain": lambda: Redis(*addresses[0], decode_responses=True),
    "cluster": lambda: RedisCluster(startup_nodes=[ClusterNode(*each) for each in addresses], decode_responses=True),
    "sentinel": lambda: Sentinel(addresses, socket_timeout=2).master_for("mymaster", socket_timeout=5, decode_responses=True),
}[sys.argv[1]]

# "TTL exhausted" does not name the replies that used up the attempts. They are only logged.
attempts = []
class AttemptLog(logging.Handler):
    def emit(self, record):
        attempts.append(repr(record.exc_info[1]) if record.exc_info else record.getMessage())
logging.getLogger("redis.cluster").addHandler(AttemptLog())
logging.getLogger("redis.cluster").setLevel(logging.DEBUG)

client = None
for line in sys.stdin:
    attempts.clear()
    try:
        client = client or connect()
        print("=" + str(client.execute_command(*line.strip().split("\\t"))), flush=True)
    except Exception as error:
        # RedisCluster 4.3.4 fails to copy its own options when it looks for another master, and never recovers.
        if "cannot pickle" in str(error):
            client = None
        print("!" + type(error).__name__, error, attempts if "TTL" in str(error) else "", flush=True)
`;

/**
 * The expected errors by mode. redis-py raises a lost connection to its caller, and fails immediately while
 * there is no master. RedisCluster also retries at a killed node, which replies LOADING after its restart, as Redis does.
 */
const failures = {
  cluster:
    /^Error (ConnectionError |BusyLoadingError |ClusterDownError |RedisClusterException .*(cannot pickle|no leader is known))/,
  sentinel: /^Error (ConnectionError|TimeoutError|MasterNotFoundError) /,
};

/** Starts redis-py as a test client, which runs one command at a time. */
export function redisPy(python: string, mode: Mode, addresses: readonly Address[]): WritingClient {
  const args = ["-c", program, mode, ...addresses.map(({ host, port }) => `${host}:${port}`)];
  const running = new Running(python, args, { runMsMax: 300_000 });
  const call = async (...words: readonly string[]): Promise<string> => {
    const answer = (await running.type(`${words.join("\t")}\n`, /\n/)).trim();
    if (answer.startsWith("!")) throw new Error(answer.slice(1));
    return answer.slice(1);
  };
  return {
    name: "redis-py",
    set: (key, value) => call("SET", key, value),
    get: (key) => call("GET", key),
    close: () => void running.process.kill("SIGKILL"),
    ...(mode === "plain" ? {} : { mayFail: failures[mode] }),
  };
}
