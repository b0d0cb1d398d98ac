import type { ClusterFacts, Sample } from "../../src/http/api.ts";
import { cluster, type Known } from "../cluster/cluster.ts";
import { healthOf, quorumsOf } from "../cluster/verdict.ts";
import { Chart, type Line } from "../parts/chart.tsx";
import { duration, number, short } from "../parts/words.ts";
import { Events } from "./events.tsx";
import { HealthBanner } from "./health.tsx";
import { Members } from "./members.tsx";
import { Promises } from "./promises.tsx";

/** How far back the charts go. */
const shownSeconds = 300;
const shownSecondsMin = 60;

/** The first view: is it well, who leads, what happened, what is to be done. */
export function OverviewPage() {
  const { members, facts } = cluster;
  return facts === undefined ? null : <Overview members={members} facts={facts} />;
}

function Overview({ members, facts }: { readonly members: readonly Known[]; readonly facts: ClusterFacts }) {
  const quorums = quorumsOf(members, facts);
  const { voters, spare } = quorums;
  const summary =
    voters === 1
      ? `${facts.leader} is the only voter.`
      : `${facts.leader} leads, and all ${voters} voters are available. ${spare === 0 ? "None" : spare === 1 ? "Any one" : `Any ${spare}`} of them may fail.`;
  return (
    <>
      <HealthBanner health={healthOf(members, facts)} summary={summary} />
      <Members members={members} facts={facts} quorums={quorums} />
      <Charts members={members} />
      <div class="columns">
        <Events />
        <Promises facts={facts} quorums={quorums} />
      </div>
    </>
  );
}

function Charts({ members }: { readonly members: readonly Known[] }) {
  // The second that runs now is not whole yet at every member.
  const end = Math.floor(Date.now() / 1000) - 2;
  // A young cluster fills the whole width, too.
  const first = Math.min(...members.map(({ samples }) => (samples[0]?.atMs ?? end * 1000) / 1000));
  const length = Math.round(Math.min(shownSeconds, Math.max(shownSecondsMin, end - first)));
  const times = Array.from({ length }, (_, i) => end - length + 1 + i);
  const lines = (read: (sample: Sample) => number | null): Line[] =>
    members.map(({ id, samples }, place) => {
      const bySecond = new Map(samples.map((sample) => [Math.floor(sample.atMs / 1000), sample]));
      const values = times.map((second) => {
        const sample = bySecond.get(second);
        return sample === undefined ? null : read(sample);
      });
      return { name: id, place: place % colors, values };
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
        remark="Commands that clients sent to each member"
      />
      <Chart
        {...{ title: "Latency of writes", times, lines: writes, format: duration }}
        now={worst(slowest)}
        remark="99 of 100 writes were answered within this time"
      />
      <Chart
        {...{ title: "Disk", times, lines: disk, format: duration }}
        now={worst(slowestDisk)}
        remark="99 of 100 writes of the log took no longer, synced"
      />
    </div>
  );
}

/** The last values of all lines, as far as they are a few seconds old at most. */
function latest(lines: readonly Line[]): number[] {
  return lines.flatMap(({ values }) => values.slice(-3).findLast((value) => value !== null) ?? []);
}

/** How many colours there are for members. */
export const colors = 7;
