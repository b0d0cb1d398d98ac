import type { ComponentChildren } from "preact";
import type { MergeInfo, RebalanceInfo, ShardDetails, Sharding, SplitInfo } from "../../src/http/api.ts";
import { baseOf, cluster } from "../cluster/cluster.ts";
import { colors } from "../parts/chart.tsx";
import { bytes, count, number } from "../parts/format.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";

type ShardMember = ShardDetails["members"][number];

const slotCount = 16_384;

/** Shows which shard owns which slots, the size, load and members of each, and the operation in progress. */
export function Shards({ sharding }: { readonly sharding: Sharding }) {
  const { own, shards, split, merge, rebalance } = sharding;
  // The progress is reported later than the slot map changes.
  const isSwitching = shards.some(({ shard }) => shard === split?.shard);
  const total = (read: (shard: ShardDetails) => number): number =>
    shards.reduce((sum, shard) => sum + read(shard), 0);
  return (
    <section class="panel shards">
      <div>
        <h2>Shards</h2>
        <p class="remark">
          {count(
            total(({ keys }) => keys),
            "key",
          )}{" "}
          and {bytes(total((shard) => shard.bytes))} in {count(shards.length, "shard")}. After a split, sizes
          are estimates until the moved keys are deleted.
        </p>
      </div>
      <SlotMap {...sharding} />
      {split && (
        <Progress kind="split" info={isSwitching ? { ...split, phase: "switching", percent: 100 } : split}>
          <strong>Splitting shard {split.parent}.</strong> Its slots from {split.first} move to the new shard{" "}
          {split.shard}.
        </Progress>
      )}
      {merge && (
        <Progress kind="merge" info={merge}>
          <strong>Merging shard {merge.shard}.</strong> Its slots move to shard {merge.into}.
        </Progress>
      )}
      {rebalance && (
        <Progress kind="rebalance" info={rebalance}>
          <strong>
            {rebalance.drained.length > 0 ? `Draining ${rebalance.drained.join(", ")}.` : "Rebalancing."}
          </strong>{" "}
          {count(rebalance.moves, "member")} moved so far.
        </Progress>
      )}
      <Table
        rows={shards}
        keyOf={({ shard }) => `${shard}`}
        empty=""
        columns={[
          {
            name: "Shard",
            isTitle: true,
            cell: (info) => <ShardName info={info} isOwn={info.shard === own} />,
          },
          { name: "Slots", cell: ({ first, last }) => `${first}–${last}` },
          { name: "Keys", isNumber: true, cell: ({ keys }) => number(keys) },
          { name: "Data", isNumber: true, cell: (info) => bytes(info.bytes) },
          {
            name: "Commands/s",
            isNumber: true,
            cell: ({ isReachable, commandsPerSecond }) =>
              isReachable ? number(commandsPerSecond) : "unknown",
          },
          { name: "Leader", cell: (info) => <Leader info={info} /> },
          {
            name: "Members",
            width: 30,
            cell: ({ members }) =>
              members
                .toSorted(byId)
                .map((member, at) => [at > 0 && ", ", <MemberLink key={member.id} member={member} />]),
          },
        ]}
      />
    </section>
  );
}

function SlotMap({ shards, split, merge }: Sharding) {
  const percent = (slots: number, of: number = slotCount): string => `${(100 * slots) / of}%`;
  return (
    <div>
      <ol class="slots" aria-label="Slot map">
        {shards.map(({ shard, first, last, isReachable }) => (
          <li
            key={shard}
            class={isReachable ? "" : "lost"}
            title={`Shard ${shard}: slots ${first}–${last}`}
            style={{ width: percent(last - first + 1), "--shard": colorOf(shard) }}
          >
            <span>
              <b>{merge?.shard === shard ? `${merge.into} ← ${shard}` : shard}</b>
            </span>
            {split?.parent === shard && split.first <= last && (
              <span class="moving" style={{ width: percent(last - split.first + 1, last - first + 1) }}>
                <b>→ {split.shard}</b>
              </span>
            )}
          </li>
        ))}
      </ol>
      <p class="remark slot-axis">
        <span>Slot 0</span>
        <span>{slotCount - 1}</span>
      </p>
    </div>
  );
}

const phases = {
  joining: "Starting the new members",
  copying: "Copying the data",
  switching: "Switching the slots",
  removing: "Removing its members",
  canceling: "Canceling",
} as const;

const movePhases = {
  ...phases,
  joining: "Starting the new member",
  switching: "Switching the members",
  removing: "Removing the old member",
} as const;

interface ProgressProps {
  readonly kind: "split" | "merge" | "rebalance";
  readonly info: SplitInfo | MergeInfo | RebalanceInfo;
  readonly children: ComponentChildren;
}

function Progress({ kind, info: { phase, percent, obstacle }, children }: ProgressProps) {
  return (
    <div class="split" role="status">
      <p>{children}</p>
      <progress max={100} value={percent} aria-label={`Progress of the ${kind}`} />
      <p class="remark">
        {(kind === "rebalance" ? movePhases : phases)[phase]}: {percent} %
      </p>
      {obstacle !== "" && <p class="notice">{obstacle}</p>}
    </div>
  );
}

function ShardName({ info: { shard }, isOwn }: { readonly info: ShardDetails; readonly isOwn: boolean }) {
  return (
    <span class="shard-name" style={{ "--shard": colorOf(shard) }}>
      Shard {shard} {isOwn && <span class="pill ready">this dashboard</span>}
    </span>
  );
}

function Leader({ info: { leader, members, isReachable } }: { readonly info: ShardDetails }) {
  const member = members.find(({ id }) => id === leader);
  if (isReachable && member !== undefined) return <MemberLink member={member} />;
  return <span class="shard-problem">{isReachable ? "none" : "unreachable"}</span>;
}

function MemberLink({ member: { id, http } }: { readonly member: ShardMember }) {
  return http === undefined ? <span>{id}</span> : <a href={baseOf(http)}>{id}</a>;
}

/** Says that a view covers only the members of this shard. Shows nothing in a cluster with one shard. */
export function OwnShardNotice({ children }: { readonly children: ComponentChildren }) {
  const { sharding, isSharded } = useSignal(cluster);
  if (sharding === undefined || !isSharded) return null;
  return (
    <p class="remark">
      {children} of shard {sharding.own} only. The <a href="#cluster">Cluster</a> view links to the other
      shards.
    </p>
  );
}

/** Shows `children` at shard 0, which has all databases but 0, and elsewhere links to the same view there. */
export function AtHomeShard({
  what,
  children,
}: {
  readonly what: string;
  readonly children: ComponentChildren;
}) {
  const { sharding } = useSignal(cluster);
  if (sharding === undefined || sharding.own === 0) return <>{children}</>;
  const http = sharding.shards[0]?.members.find((member) => member.http !== undefined)?.http;
  return (
    <section class="panel">
      <p class="empty">
        {what} are in shard 0, and this is the dashboard of shard {sharding.own}.{" "}
        {http !== undefined && <a href={`${baseOf(http)}${location.hash}`}>Open the dashboard of shard 0</a>}
      </p>
    </section>
  );
}

function colorOf(shard: number): string {
  return `var(--member-${shard % colors})`;
}

function byId(a: ShardMember, b: ShardMember): number {
  return a.id.localeCompare(b.id, "en", { numeric: true });
}
