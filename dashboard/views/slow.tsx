import { useEffect, useState } from "preact/hooks";
import { callAll, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
import { Failed } from "../parts/failed.tsx";
import { clock, duration } from "../parts/format.ts";
import { useSignal } from "../parts/signal.ts";
import { items, pairs, shown } from "../parts/text.ts";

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
  const { credentials } = useSignal(login);
  const [commands, setCommands] = useState<readonly SlowCommand[]>();
  const missing = useSignal(cluster)
    .members.filter(({ overview, info }) => overview === undefined && !info?.isAwaited)
    .map(({ id }) => id);
  const [limitMs, setLimit] = useState<number>();
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    let isWanted = true;
    const poll = async (): Promise<void> => {
      try {
        const found = await slowCommands();
        if (!isWanted) return;
        setCommands(found.commands);
        setLimit(found.limitMs);
        setError(undefined);
      } catch (failure) {
        if (isWanted) setError(failure);
      }
    };
    void poll();
    const timer = setInterval(() => void poll(), pollIntervalMs);
    return () => {
      isWanted = false;
      clearInterval(timer);
    };
  }, [credentials]);
  return (
    <section>
      <h2>Slow commands</h2>
      <p class="remark">
        {limitMs === undefined
          ? "Recent commands with a long execution time."
          : `Commands that ran for ${duration(limitMs)} or longer (slowlog-log-slower-than). Other clients had to wait during that time.`}
      </p>
      <Failed error={error} />
      {missing.length > 0 && (
        <p class="failure">Not included, because this browser cannot reach them: {missing.join(", ")}.</p>
      )}
      {commands === undefined || commands.length === 0 ? (
        error === undefined && (
          <p>{commands === undefined ? "Waiting for the cluster…" : "No slow commands."}</p>
        )
      ) : (
        <div class="wide">
          <table class="slow">
            <thead>
              <tr>
                <th>Time</th>
                <th>Member</th>
                <th>Duration</th>
                <th>Command</th>
                <th class="aside">Client</th>
              </tr>
            </thead>
            <tbody>
              {commands.map(({ name, member, atMs, tookMs, command, client }) => (
                <tr key={name}>
                  <td class="time">{clock(atMs)}</td>
                  <td>{member}</td>
                  <td class="time">{duration(tookMs)}</td>
                  <td>
                    <code>{command}</code>
                  </td>
                  <td class="aside">{client}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </section>
  );
}

async function slowCommands(): Promise<{ commands: SlowCommand[]; limitMs: number | undefined }> {
  const answering = cluster.members.filter(({ overview }) => overview !== undefined);
  // Without the INFO permission the member list is unavailable, so query only the member that served the
  // dashboard.
  const members = answering.length > 0 ? answering : [{ id: "this node", base: "" }];
  let limitMs: number | undefined;
  const lists = await Promise.all(
    members.map(async ({ id, base = "" }) => {
      const [log = null, config = null] = await callAll(base, 0, [
        ["SLOWLOG", "GET", countOfEach],
        ["CONFIG", "GET", "slowlog-log-slower-than"],
      ]);
      if (isError(log)) throw new Error(log.error);
      const micros = isError(config) ? undefined : pairs(config)[0]?.[1];
      if (micros !== undefined) limitMs = Number(micros) / 1000;
      return items(log).map((entry) => {
        const [number, seconds, micros, words, client, clientName] = items(entry);
        return {
          ...{ name: `${id} ${Number(number)}`, member: id, atMs: Number(seconds) * 1000 },
          tookMs: Number(micros) / 1000,
          command: items(words).map(shown).join(" "),
          client: [shown(clientName ?? null), shown(client ?? null)].filter((word) => word !== "").join(", "),
        };
      });
    }),
  );
  return { commands: lists.flat().sort((a, b) => b.atMs - a.atMs), limitMs };
}
