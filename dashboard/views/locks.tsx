import { useState } from "preact/hooks";
import { call, Failure } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import {
  type Holders,
  hexId,
  type Lease,
  type Lock,
  locksPerPage,
  readLeases,
  readLocks,
  shownWaiters,
} from "../cluster/leases.ts";
import { label, preview, wire } from "../parts/bytes.ts";
import { Action, Search } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { count, duration, number } from "../parts/format.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { useLoad, useSettled } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { Unreachable } from "../parts/unreachable.tsx";
import { Wrapped } from "../parts/wrapped.tsx";
import { AtHomeShard } from "./shards.tsx";

const pollIntervalMs = 2_000;
/** The number of LOCK LIST calls per poll until the user asks for more. They cover 20,000 leased keys. */
const firstCallsMax = 10;

/** Shows the locks and leases of all databases, with the clients that hold them. */
export function LocksPage() {
  const memberCount = useSignal(cluster).reachable.length;
  return (
    <AtHomeShard what="Locks and leases">
      <Locks memberCount={memberCount} />
      <Leases memberCount={memberCount} />
    </AtHomeShard>
  );
}

function Locks({ memberCount }: { readonly memberCount: number }) {
  const [text, setText] = useRetained("lock filter", "");
  const filter = useSettled(text);
  const [offsets, setOffsets] = useState<readonly number[]>([]);
  const [callsMax, setCallsMax] = useState(firstCallsMax);
  const [doomed, setDoomed] = useState<Lock>();
  const offset = offsets.at(-1) ?? 0;
  const inputs = [filter, offset, callsMax, memberCount];
  const { data, error, reload } = useLoad(() => readLocks(filter, offset, callsMax), inputs, pollIntervalMs);
  const search = (typed: string): void => {
    setText(typed);
    setOffsets([]);
  };
  const next = offset + locksPerPage;
  return (
    <section class="panel">
      <div class="title">
        <div>
          <h2>Locks</h2>
          <p class="remark">Locks and elections of Redis and etcd clients, in all databases.</p>
        </div>
        <Search label="Filter locks" value={text} change={search} />
      </div>
      <Failed error={error} />
      <Unreachable />
      <Table
        {...{ rows: data?.locks, error }}
        keyOf={({ db, name }) => `${db} ${name}`}
        empty={filter === "" && data?.isComplete ? "No lock is held." : "No matching lock was found."}
        columns={[
          { name: "Lock", isTitle: true, width: 24, cell: (lock) => <LockName {...lock} /> },
          {
            name: "Holder",
            width: 22,
            cell: ({ queue }) => <HolderOf lease={queue[0]!.lease} holders={data!.holders} />,
          },
          { name: "Waiting", width: 18, cell: (lock) => <Waiters lock={lock} holders={data!.holders} /> },
          { name: "Lease", cell: ({ queue }) => queue[0]!.lease },
          { name: "Token", isNumber: true, cell: ({ queue }) => queue[0]!.token },
          { name: "Expires in", isNumber: true, cell: ({ ttlMs }) => duration(ttlMs) },
        ]}
        actions={(lock) => <Action act={() => setDoomed(lock)}>Release</Action>}
        paging={{ cursors: offsets, next: next < (data?.total ?? 0) ? next : undefined, move: setOffsets }}
      />
      {data?.isComplete === false && (
        <p class="notice">
          Not all leased keys have been examined.{" "}
          <button type="button" onClick={() => setCallsMax(callsMax * 5)}>
            Look for more
          </button>
        </p>
      )}
      {doomed && (
        <Dialog
          {...{ title: `Release ${label(doomed.name)}?`, action: "Release", isDangerous: true }}
          close={() => setDoomed(undefined)}
          act={async () => {
            const { db, name, queue } = doomed;
            const released = await call(cluster.base, db, "LOCK", "RELEASE", wire(name), queue[0]!.lease);
            reload();
            if (released === 0) throw new Failure("This lease no longer holds the lock.");
          }}
        >
          <p>
            The next waiter will acquire the lock. The current holder may continue its work until it notices
            the loss.
          </p>
        </Dialog>
      )}
    </section>
  );
}

function LockName({ db, name, value }: Lock) {
  return (
    <>
      <Wrapped text={label(name)} />
      <small>{[`db ${db}`, ...(value === "" ? [] : [preview(value)])].join(" · ")}</small>
    </>
  );
}

function Waiters({ lock: { queue }, holders }: { readonly lock: Lock; readonly holders: Holders }) {
  const waiters = queue.slice(1);
  if (waiters.length === 0) return <span class="soft">none</span>;
  const names = waiters.slice(0, shownWaiters).map(({ lease }) => {
    const holder = holders?.get(lease);
    return holder?.name || holder?.address || `lease ${lease}`;
  });
  return (
    <>
      {count(waiters.length, "waiter")}
      <small>{[...names, ...(waiters.length > shownWaiters ? ["…"] : [])].join(", ")}</small>
    </>
  );
}

function HolderOf({ lease, holders }: { readonly lease: string; readonly holders: Holders }) {
  const holder = holders?.get(lease);
  if (holder === undefined)
    return <span class="soft">{holders ? "unknown" : "needs CLIENT LEASES permission"}</span>;
  const { name, address, member, command } = holder;
  const kind = command.startsWith("etcd|") ? "etcd client" : "Redis client";
  return (
    <>
      {name || address}
      <small>
        {name === "" ? kind : address} on {member}
      </small>
    </>
  );
}

function Leases({ memberCount }: { readonly memberCount: number }) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [doomed, setDoomed] = useState<Lease>();
  const { data, error, reload } = useLoad(
    () => readLeases(cursors.at(-1)),
    [cursors, memberCount],
    pollIntervalMs,
  );
  return (
    <section class="panel">
      <h2>Leases</h2>
      <p class="remark">The holder is the client that last renewed or used the lease.</p>
      <Failed error={error} />
      <Unreachable />
      <Table
        {...{ rows: data?.leases, error, empty: "There are no leases." }}
        keyOf={({ id }) => id}
        columns={[
          {
            name: "Lease",
            isTitle: true,
            width: 24,
            cell: ({ id }) => (
              <>
                {id}
                <small>hex {hexId(id)}</small>
              </>
            ),
          },
          { name: "Holder", width: 22, cell: ({ id }) => <HolderOf lease={id} holders={data!.holders} /> },
          { name: "Keys", width: 32, cell: (lease) => <LeaseKeys {...lease} /> },
          { name: "TTL", isNumber: true, cell: ({ grantedMs }) => duration(grantedMs) },
          { name: "Expires in", isNumber: true, cell: ({ ttlMs }) => duration(ttlMs) },
        ]}
        actions={(lease) => <Action act={() => setDoomed(lease)}>Revoke</Action>}
        paging={{ cursors, next: data?.next, move: setCursors }}
      />
      {doomed && (
        <Dialog
          {...{ title: `Revoke lease ${doomed.id}?`, action: "Revoke", isDangerous: true }}
          close={() => setDoomed(undefined)}
          act={async () => {
            await call(cluster.base, cluster.unsplitDatabase, "LEASE", "REVOKE", doomed.id);
            reload();
          }}
        >
          <p>This deletes its keys (currently {number(doomed.keyCount)}) and releases its locks.</p>
        </Dialog>
      )}
    </section>
  );
}

function LeaseKeys({ firstKeys, keyCount }: Lease) {
  if (keyCount === 0) return <span class="soft">none</span>;
  return (
    <>
      {firstKeys.map(({ db, key }) => (
        <div key={`${db} ${key}`}>
          <KeyLink db={db} name={key} />
        </div>
      ))}
      {keyCount > firstKeys.length && <small>and {number(keyCount - firstKeys.length)} more</small>}
    </>
  );
}
