import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { fromEachMember } from "../cluster/each-member.ts";
import { Failed } from "../parts/failed.tsx";
import { clock, duration } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { items, pairs, shown } from "../parts/text.ts";
import { Unreachable } from "../parts/unreachable.tsx";
import { Wrapped } from "../parts/wrapped.tsx";
import { OwnShardNotice } from "./shards.tsx";

interface SlowCommand {
  readonly name: string;
  readonly member: string;
  readonly atMs: number;
  readonly tookMs: number;
  readonly command: string;
  readonly client: string;
}

const countOfEach = 100;
const pollIntervalMs = 3_000;

/** Shows the slow logs of all members, merged into one list. */
export function SlowPage() {
  const memberCount = useSignal(cluster).reachable.length;
  const { data, error } = useLoad(() => fromEachMember(slowCommands), [memberCount], pollIntervalMs);
  // The threshold is omitted if the user may not run CONFIG GET.
  const { data: limitMs = -1 } = useLoad(readThresholdMs, [], pollIntervalMs);
  return (
    <section class="panel">
      <h2>Slow commands</h2>
      <p class="remark">
        {limitMs < 0
          ? "Recent commands with a long execution time."
          : `Commands that ran for ${duration(limitMs)} or longer (slowlog-log-slower-than). Other clients had to wait during that time.`}
      </p>
      <OwnShardNotice>These are the slow commands</OwnShardNotice>
      <Failed error={error} />
      <Unreachable />
      <Table
        {...{ rows: data?.toSorted((a, b) => b.atMs - a.atMs), error, empty: "No slow commands." }}
        keyOf={({ name }) => name}
        columns={[
          {
            name: "Command",
            isTitle: true,
            width: 55,
            cell: ({ command }) => (
              <code>
                <Wrapped text={command} />
              </code>
            ),
          },
          { name: "Duration", isNumber: true, cell: ({ tookMs }) => duration(tookMs) },
          { name: "Time", cell: ({ atMs }) => clock(atMs) },
          { name: "Member", cell: ({ member }) => member },
          { name: "Client", width: 25, cell: ({ client }) => client },
        ]}
      />
    </section>
  );
}

async function readThresholdMs(): Promise<number> {
  return (
    Number(pairs(await call(cluster.base, 0, "CONFIG", "GET", "slowlog-log-slower-than"))[0]?.[1]) / 1000
  );
}

async function slowCommands(base: string, member: string): Promise<SlowCommand[]> {
  return items(await call(base, 0, "SLOWLOG", "GET", countOfEach)).map((entry) => {
    const [number, seconds, micros, words, client, clientName] = items(entry);
    return {
      ...{ name: `${member} ${Number(number)}`, member, atMs: Number(seconds) * 1000 },
      tookMs: Number(micros) / 1000,
      command: shown(words),
      client: [shown(clientName), shown(client)].filter((word) => word !== "").join(", "),
    };
  });
}
