import { call, isTooLarge } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { fromEachMember } from "../cluster/each-member.ts";
import { Segments } from "../parts/controls.tsx";
import { Failed } from "../parts/failed.tsx";
import { clock, duration, number } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { usePage } from "../parts/paging.ts";
import { useRetained } from "../parts/retained.ts";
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

interface SlowLog {
  readonly member: string;
  readonly commands: readonly SlowCommand[];
  readonly isComplete: boolean;
}

const pageRows = 100;
/** The number of entries that always fit into one response. */
const safeCount = 500;
const pollIntervalMs = 3_000;
const sortKeys = { Latest: "atMs", Slowest: "tookMs" } as const;

/** Shows the slow logs of all members, merged into one list. */
export function SlowPage() {
  const memberCount = useSignal(cluster).reachable.length;
  const { data, error } = useLoad(() => fromEachMember(readSlowLog), [memberCount], pollIntervalMs);
  // The threshold is omitted if the user may not run CONFIG GET.
  const { data: limitMs = -1 } = useLoad(readThresholdMs, [], pollIntervalMs);
  const [order, setOrder] = useRetained<keyof typeof sortKeys>("slow order", "Latest");
  const key = sortKeys[order];
  const sorted = data?.flatMap(({ commands }) => commands).sort((a, b) => b[key] - a[key]);
  const { rows, paging } = usePage(sorted, pageRows);
  const truncated = data?.filter(({ isComplete }) => !isComplete).map(({ member }) => member) ?? [];
  const sort = (chosen: typeof order): void => {
    setOrder(chosen);
    paging.move([]);
  };
  return (
    <section class="panel">
      <div class="title">
        <div>
          <h2>Slow commands</h2>
          <p class="remark">
            {limitMs < 0
              ? "Recent commands with a long execution time."
              : `Commands that ran for ${duration(limitMs)} or longer (slowlog-log-slower-than). Other clients had to wait during that time.`}
          </p>
        </div>
        <Segments label="Order" names={["Latest", "Slowest"]} chosen={order} choose={sort} />
      </div>
      <OwnShardNotice>These are the slow commands</OwnShardNotice>
      <Failed error={error} />
      <Unreachable />
      {truncated.length > 0 && (
        <p class="notice">
          The slow log of {truncated.join(", ")} is too large to read, so only its latest {number(safeCount)}{" "}
          entries are included. SLOWLOG GET -1 in redis-cli returns all of them.
        </p>
      )}
      <Table
        {...{ rows, paging, error, empty: "No slow commands." }}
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

async function readSlowLog(base: string, member: string): Promise<[SlowLog]> {
  const all = await call(base, 0, "SLOWLOG", "GET", -1).catch((error: unknown) => {
    if (!isTooLarge(error)) throw error;
    return undefined;
  });
  const commands = items(all ?? (await call(base, 0, "SLOWLOG", "GET", safeCount))).map((entry) => {
    const [id, seconds, micros, words, client, clientName] = items(entry);
    return {
      ...{ name: `${member} ${Number(id)}`, member, atMs: Number(seconds) * 1000 },
      tookMs: Number(micros) / 1000,
      command: shown(words),
      client: [shown(clientName), shown(client)].filter((word) => word !== "").join(", "),
    };
  });
  return [{ member, commands, isComplete: all !== undefined }];
}
