import { equal } from "node:assert/strict";
import { test } from "node:test";
import { Running } from "../support/command-line.ts";
import { etcdPort, ids, startMembers } from "../support/etcd/members.ts";
import { requirePythonModule } from "../support/programs.ts";

/** Debian's python3-etcd3 at one of three members, while another one that leads is killed. */

const python = requirePythonModule("etcd3");

/** Exits with an error at the first check that fails. */
const script = `
import queue, sys, etcd3
client = etcd3.client(host=sys.argv[1], port=int(sys.argv[2]), timeout=20)

def write(key):
    # The client gives up on a write whose fate it does not know, and leaves the choice to its user.
    for _ in range(100):
        try:
            return client.put(key, key)
        except (etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError):
            pass
    raise AssertionError("no write is taken")

assert len(list(client.members)) == 3
assert client.status().version.startswith("3.5.")

seen = queue.Queue()
watch = client.add_watch_prefix_callback("w/", lambda answer: [seen.put(event) for event in answer.events])
lease = client.lease(60)
client.put("mine", "1", lease=lease)
lock = client.lock("door", ttl=60)
assert lock.acquire()
assert client.transaction(
    compare=[client.transactions.version("once") == 0],
    success=[client.transactions.put("once", "1")],
    failure=[client.transactions.get("once")],
)[0]
write("w/before")
print("ready", flush=True)
sys.stdin.readline()

for i in range(50):
    write("w/%d" % i)
told = []
while "w/49" not in told:
    event = seen.get(timeout=30)
    if not told or told[-1] != event.key.decode():
        told.append(event.key.decode())
assert told == ["w/before"] + ["w/%d" % i for i in range(50)], told

# The other one gives up at once: the client's own way to wait fails with Debian's version of tenacity.
try:
    assert not client.lock("door", ttl=60).acquire(timeout=1)
except TypeError:
    pass
assert lock.is_acquired() and lock.release()
assert client.lock("door", ttl=60).acquire()
assert lease.refresh()[0].TTL == 60
lease.revoke()
assert client.get("mine")[0] is None
assert [value for value, _ in client.get_prefix("w/", sort_order="descend", sort_target="create")][0] == b"w/49"
client.cancel_watch(watch)
print("done", flush=True)
`;

test("python3-etcd3 keeps its watch, lease and lock while the leader is killed", python, async () => {
  await using cluster = await startMembers();
  const leader = await cluster.leader("n1");
  const survivor = ids.find((id) => id !== leader)!;
  const args = ["-c", script, cluster.hostOf(survivor), String(etcdPort)];
  const running = new Running(python.path, args, {});
  await running.sees(/ready/);
  running.process.stdin!.write("\n");
  await cluster.kill(leader);
  const { code, stdout, stderr } = await running.ended;
  equal(code, 0, stderr);
  equal(stdout, "ready\ndone\n");
});
