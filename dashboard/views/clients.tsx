import { useState } from "preact/hooks";
import { call, Failure } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { fromEachMember } from "../cluster/each-member.ts";
import { Action, Search } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, count, duration } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { usePage } from "../parts/paging.ts";
import { useRetained } from "../parts/retained.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { shown } from "../parts/text.ts";
import { Unreachable } from "../parts/unreachable.tsx";
import { OwnShardNotice } from "./shards.tsx";

interface Client {
  readonly member: string;
  readonly base: string;
  readonly id: string;
  readonly address: string;
  readonly name: string;
  readonly user: string;
  readonly library: string;
  readonly db: string;
  readonly state: string;
  readonly command: string;
  readonly ageSeconds: number;
  readonly idleSeconds: number;
  readonly memory: number;
}

const pageRows = 100;
const pollIntervalMs = 3_000;

/** Shows the Redis clients of all members. */
export function ClientsPage() {
  const memberCount = useSignal(cluster).reachable.length;
  const { data, error, reload } = useLoad(() => fromEachMember(readClients), [memberCount], pollIntervalMs);
  const [filter, setFilter] = useRetained("client filter", "");
  const [doomed, setDoomed] = useState<Client>();
  const matching = data?.filter(({ member, address, name, user, library, state, command }) =>
    [member, address, name, user, library, state, command]
      .join(" ")
      .toLowerCase()
      .includes(filter.toLowerCase()),
  );
  const { rows, paging } = usePage(matching, pageRows);
  const search = (text: string): void => {
    setFilter(text);
    paging.move([]);
  };
  return (
    <section class="panel">
      <div class="title">
        <div>
          <h2>Clients</h2>
          <p class="remark">{matching && count(matching.length, "Redis connection")}</p>
        </div>
        <Search label="Filter clients" value={filter} change={search} />
      </div>
      <OwnShardNotice>These are the clients</OwnShardNotice>
      <Failed error={error} />
      <Unreachable />
      <Table
        {...{ rows, paging, error }}
        keyOf={({ member, id }) => `${member} ${id}`}
        empty={filter === "" ? "No client is connected." : "No client matches the filter."}
        columns={[
          { name: "Client", isTitle: true, width: 22, cell: (client) => <ClientName {...client} /> },
          { name: "Member", cell: ({ member }) => member },
          { name: "User", cell: ({ user }) => user },
          { name: "DB", cell: ({ db }) => db },
          { name: "State", cell: ({ state }) => <span class={`pill ${state}`}>{state}</span> },
          { name: "Last command", cell: ({ command }) => command && <code>{command}</code> },
          { name: "Age", isNumber: true, cell: ({ ageSeconds }) => seconds(ageSeconds) },
          { name: "Idle", isNumber: true, cell: ({ idleSeconds }) => seconds(idleSeconds) },
          { name: "Memory", isNumber: true, cell: ({ memory }) => bytes(memory) },
        ]}
        actions={(client) => <Action act={() => setDoomed(client)}>Disconnect</Action>}
      />
      {doomed && (
        <Dialog
          {...{
            title: `Disconnect ${doomed.name || doomed.address}?`,
            action: "Disconnect",
            isDangerous: true,
          }}
          close={() => setDoomed(undefined)}
          act={async () => {
            const filters = ["ID", doomed.id, "ADDR", doomed.address];
            const closed = await call(doomed.base, 0, "CLIENT", "KILL", ...filters);
            reload();
            if (closed === 0) throw new Failure("This client has already disconnected.");
          }}
        >
          <p>
            Its connection to {doomed.member} will be closed. Most client libraries reconnect automatically.
          </p>
        </Dialog>
      )}
    </section>
  );
}

function ClientName({ name, address, library }: Client) {
  return (
    <>
      {name || address}
      <small>{[name && address, library].filter((part) => part !== "").join(" · ")}</small>
    </>
  );
}

function seconds(value: number): string {
  return value === 0 ? "0 s" : duration(value * 1000);
}

/** The states that the flags of CLIENT LIST stand for, by priority. */
const states = { b: "blocked", x: "transaction", O: "monitor", P: "subscribed" } as const;

async function readClients(base: string, member: string): Promise<Client[]> {
  const lines = shown(await call(base, 0, "CLIENT", "LIST")).match(/.+/g) ?? [];
  return lines.flatMap((line) => {
    const values = new Map(Array.from(line.matchAll(/([\w-]+)=(\S*)/g), ([, name, value]) => [name, value]));
    const field = (name: string): string => values.get(name) ?? "";
    // Omit the connection that executes this CLIENT LIST.
    if (field("name") === "page" && field("cmd") === "client|list") return [];
    const [, state = "ready"] = Object.entries(states).find(([flag]) => field("flags").includes(flag)) ?? [];
    return {
      ...{ member, base, state, id: field("id"), address: field("addr"), name: field("name") },
      ...{ user: field("user"), db: field("db"), library: `${field("lib-name")} ${field("lib-ver")}`.trim() },
      ...{
        ageSeconds: Number(field("age")),
        idleSeconds: Number(field("idle")),
        memory: Number(field("tot-mem")),
      },
      command: field("cmd") === "NULL" ? "" : field("cmd").replace("|", " ").toUpperCase(),
    };
  });
}
