import type { Sample } from "../../src/http/api.ts";
import { cluster, type MemberState } from "../cluster/cluster.ts";
import { Chart, colors, type Line } from "../parts/chart.tsx";
import { duration, number, short } from "../parts/format.ts";

/** The time range of the charts, in seconds. */
const shownSeconds = 300;
const shownSecondsMin = 60;
/** The seconds per point. At low traffic, single seconds are too noisy to read. */
const step = 5;

type Metric = "commands" | "slowWriteMs" | "diskMs";

/** The charts of throughput, write latency and disk latency. */
export function Charts() {
  const { members, bestOverview } = cluster;
  // End two seconds ago, because not every member has reported the latest samples yet.
  const end = Math.floor((bestOverview?.nowMs ?? Date.now()) / 1000) - 2;
  const throughput = timeline(members, "commands", end, mean);
  const rates = members.map(({ samples, overview }) =>
    overview ? mean(samples.slice(-step).map(({ commands }) => commands)) : 0,
  );
  const rate = rates.reduce((a, b) => a + b, 0);
  return (
    <div class="charts">
      <Chart
        {...{ title: "Throughput", ...throughput, format: short }}
        now={`${rate < 10 ? short(rate) : number(rate)} commands/s`}
        remark={`Client commands per second: ${step} s average`}
      />
      <Chart
        {...{ title: "Write latency", ...latency(members, "slowWriteMs", end) }}
        remark={`Client writes: peak p99 per ${step} s`}
      />
      <Chart
        {...{ title: "Disk latency", ...latency(members, "diskMs", end) }}
        remark={`Log writes with fsync: peak p99 per ${step} s`}
      />
    </div>
  );
}

/** The props of a latency chart. Its headline is the last measurement, with its age if it is not current. */
function latency(members: readonly MemberState[], metric: Metric, end: number) {
  const { times, lines } = timeline(members, metric, end, (values) => Math.max(...values));
  const last = Math.max(-1, ...lines.map(({ values }) => values.findLastIndex(Number.isFinite)));
  const chart = { times, lines, format: duration };
  if (last < 0) return { ...chart, now: cluster.info?.isDurable ? "no writes" : "not measured" };
  const age = times.at(-1)! - times[last]!;
  const now = duration(Math.max(...lines.map(({ values }) => values[last] ?? 0)));
  return { ...chart, now, age: age > step ? `${duration(age * 1000)} ago` : "" };
}

/** Divides the time up to `end` into intervals of `step` seconds, and combines a member's values in each. */
function timeline(
  members: readonly MemberState[],
  metric: Metric,
  end: number,
  combine: (values: readonly number[]) => number,
) {
  // Shorten the range for a recently started cluster, so that its samples fill the chart.
  const oldest = Math.min(...members.map(({ samples }) => (samples[0]?.atMs ?? end * 1000) / 1000));
  const start = end - Math.min(shownSeconds, Math.max(shownSecondsMin, end - oldest));
  const first = Math.floor(start / step);
  const times = Array.from({ length: Math.floor(end / step) - first + 1 }, (_, i) => (first + i) * step);
  const lines = members.map(({ id, samples }, index): Line => {
    const intervals = times.map((): Sample[] => []);
    for (const sample of samples) intervals[Math.floor(sample.atMs / 1000 / step) - first]?.push(sample);
    const values = intervals.map((reported) => {
      if (reported.length === 0) return null;
      const measured = reported.flatMap((sample) => sample[metric] ?? []);
      return measured.length === 0 ? undefined : combine(measured);
    });
    return { name: id, colorIndex: index % colors, values };
  });
  return { times, lines };
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value / values.length, 0);
}
