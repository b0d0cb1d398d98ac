import type { ClusterInfo } from "../../src/http/api.ts";
import { cluster, type MemberState } from "../cluster/cluster.ts";
import { healthOf, quorumsOf } from "../cluster/health.ts";
import { Charts } from "./charts.tsx";
import { Events } from "./events.tsx";
import { Guarantees } from "./guarantees.tsx";
import { HealthBanner } from "./health.tsx";
import { Indexes } from "./indexes.tsx";
import { Members } from "./members.tsx";
import { Shards } from "./shards.tsx";
import { Databases, Users } from "./usage.tsx";

/** The default view: cluster health, members, charts, events and guarantees. */
export function OverviewPage() {
  const { members, info } = cluster;
  return info === undefined ? null : <Overview members={members} info={info} />;
}

function Overview({
  members,
  info,
}: {
  readonly members: readonly MemberState[];
  readonly info: ClusterInfo;
}) {
  const quorums = quorumsOf(members, info);
  const { voters, spare } = quorums;
  const { isSharded } = cluster;
  const sharding = cluster.bestOverview?.sharding;
  const summary =
    voters === 1
      ? `${info.leader} is the only voter.`
      : `${info.leader} is the leader, and all ${voters} voters are available. ${spare === 0 ? "None" : spare === 1 ? "Any one" : `Any ${spare}`} of them can fail.`;
  return (
    <>
      <HealthBanner
        health={healthOf(members, info, sharding)}
        summary={
          isSharded
            ? `All ${sharding!.shards.length} shards are reachable. In shard ${sharding!.own}, ${summary}`
            : summary
        }
      />
      {sharding && <Shards sharding={sharding} />}
      <Members members={members} info={info} quorums={quorums} />
      <Indexes members={members} />
      <Charts />
      <Databases members={members} />
      <Users members={members} />
      <div class="columns">
        <Events />
        <Guarantees info={info} quorums={quorums} />
      </div>
    </>
  );
}
