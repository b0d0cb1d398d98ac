import type { ClusterInfo, Sample } from "../../src/http/api.ts";
import { cluster, type MemberState } from "../cluster/cluster.ts";
import { healthOf, quorumsOf } from "../cluster/health.ts";
import { Chart, type Line } from "../parts/chart.tsx";
import { duration, number, short } from "../parts/format.ts";
import { Events } from "./events.tsx";
import { Guarantees } from "./guarantees.tsx";
import { HealthBanner } from "./health.tsx";
import { Members } from "./members.tsx";
import { Shards } from "./shards.tsx";

/** The time range of the charts, in seconds. */
const shownSeconds = 300;
const shownSecondsMin = 60;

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
  const { sharding, isSharded } = cluster;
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
      <Charts members={members} />
      <div class="columns">
        <Events />
        <Guarantees info={info} quorums={quorums} />
      </div>
    </>
  );
}

function Charts({ members }: { readonly members: readonly MemberState[] }) {
  // End two seconds ago, because not every member has reported the latest samples yet.
  const end = Math.floor(Date.now() / 1000) - 2;
  // Shorten the range for a recently started cluster, so that its samples fill the chart.
  const first = Math.min(...members.map(({ samples }) => (samples[0]?.atMs ?? end * 1000) / 1000));
  const length = Math.round(Math.min(shownSeconds, Math.max(shownSecondsMin, end - first)));
  const times = Array.from({ length }, (_, i) => end - length + 1 + i);
  const lines = (read: (sample: Sample) => number | null): Line[] =>
    members.map(({ id, samples }, colorIndex) => {
      const bySecond = new Map(samples.map((sample) => [Math.floor(sample.atMs / 1000), sample]));
      const values = times.map((second) => {
        const sample = bySecond.get(second);
        return sample === undefined ? null : read(sample);
      });
      return { name: id, colorIndex: colorIndex % colors, values };
    });
  const [commands, writes, disk] = [
    lines((sample) => sample.commands),
    lines((sample) => sample.slowWriteMs),
    lines((sample) => sample.diskMs),
  ];
  const [sum, slowest, slowestDisk] = [latest(commands), latest(writes), latest(disk)];
  const worst = (values: readonly number[]): string =>
    values.length === 0 ? "no writes" : duration(Math.max(...values));
  return (
    <div class="charts">
      <Chart
        {...{ title: "Throughput", times, lines: commands, format: short }}
        now={`${number(sum.reduce((a, b) => a + b, 0))} commands/s`}
        remark="Client commands per second, by member"
      />
      <Chart
        {...{ title: "Write latency", times, lines: writes, format: duration }}
        now={worst(slowest)}
        remark="p99 latency of client writes"
      />
      <Chart
        {...{ title: "Disk latency", times, lines: disk, format: duration }}
        now={worst(slowestDisk)}
        remark="p99 latency of log writes, including fsync"
      />
    </div>
  );
}

/** Returns the latest value of each line that has one within the last three seconds. */
function latest(lines: readonly Line[]): number[] {
  return lines.flatMap(({ values }) => values.slice(-3).findLast((value) => value !== null) ?? []);
}

/** The number of colours in the member palette. */
export const colors = 7;
