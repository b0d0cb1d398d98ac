import { type Command, timeCommands } from "../load/timed-commands.ts";
import { pick } from "../pairs.ts";
import { ask } from "../peers/ask.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";

const quickDivisor = 20;

export const bloom: Row = {
  name: "bloom",
  work: "CPU time of adding and testing items of a Bloom filter, 50 connections, pipelines of 16; one warm node in memory on one core",
  peer: "kvorum's own SET and GET, or a small filter",
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using server = await bench.startKvorum();
  const count = bench.isQuick ? 500_000 / quickDivisor : 500_000;
  const each = (commandsOf: (item: string) => Command[], length = count): Command[] =>
    Array.from({ length }, (_, i) => commandsOf(`item:${i}`)).flat();
  /** Returns a run of `commands`, which with `capacity` begins with an empty filter. */
  const run = (commands: Command[], capacity?: number) => async () => {
    if (capacity !== undefined) {
      await ask(server.port, "DEL", "filter");
      await ask(server.port, "BF.RESERVE", "filter", "0.01", `${capacity}`);
    }
    return await timeCommands(server, commands);
  };
  // Four commands, so that no pipeline ends within a transaction.
  const transactions = each(
    (item) => [["MULTI"], ["BF.ADD", "filter", item], ["BF.ADD", "filter", `${item}+`], ["EXEC"]],
    count / 5,
  );
  const cases = {
    "BF.ADD": [
      run(
        each((item) => [["BF.ADD", "filter", item]]),
        1_000_000,
      ),
      run(each((item) => [["SET", item, "abc"]])),
    ],
    "BF.EXISTS": [run(each((item) => [["BF.EXISTS", "filter", item]])), run(each((item) => [["GET", item]]))],
    "BF.ADD in MULTI": [run(transactions, 72_500_000), run(transactions, 725_000)],
  } as const;
  const figures: Figure[] = [];
  for (const [label, [ours, peer]] of Object.entries(cases)) {
    const runs = await bench.inWarmPairs(label, ours, peer);
    figures.push({
      name: `${label} CPU`,
      unit: "µs/op",
      better: "lower",
      ...pick(runs, (one) => one.cpuMicrosPerOp),
    });
  }
  return {
    figures,
    charts: [],
    remarks: [
      "The filter has a capacity of 1 million and an error rate of 1 %. BF.ADD adds 500,000 new items, and BF.EXISTS finds them, which tests all their bits. SET and GET use as many keys.",
      "A transaction adds two items to a filter of 100 MB or of 1 MB. Its CPU time is divided among its four commands.",
    ],
  };
}
