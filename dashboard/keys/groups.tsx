import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Value } from "../../src/http/api.ts";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, bytesOf, encode, keyLabel, wire } from "../parts/bytes.ts";
import { Action } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { count, duration, number } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { Table } from "../parts/table.tsx";
import { fields, items, shown } from "../parts/text.ts";
import { Conflict } from "../parts/write-failures.ts";
import { type ContentProps, StreamId } from "./elements.tsx";
import { send } from "./send.ts";
import type { Write } from "./writes.ts";

/** A command that needs confirmation or input. */
interface Request {
  readonly title: string;
  readonly action: string;
  readonly isDangerous?: boolean;
  readonly body: ComponentChildren;
  /** Returns the write. `input` reads the form field with the given name. */
  write(input: (name: string) => Bytes): Write | Promise<Write>;
}

type Fields = Readonly<Record<string, Value>>;

const pageRows = 100;
const pollIntervalMs = 3_000;

/** Shows the consumer groups of a stream, and the consumers and pending entries of the selected one. */
export function Groups({ db, name, version, edited }: ContentProps) {
  const { data: groups, error } = useLoad(
    async () => items(await call(cluster.base, db, "XINFO", "GROUPS", wire(name))).map(fields),
    [version],
    pollIntervalMs,
  );
  const [chosen, choose] = useRetained<Bytes | undefined>(`group ${db} ${name}`, undefined);
  const [request, ask] = useState<Request>();
  const names = groups?.map(nameOf) ?? [];
  const group = names.find((one) => one === chosen) ?? names[0];
  const position = (
    <label>
      Deliver the entries after this ID ($ for new entries only, 0 for all)
      <input name="id" defaultValue="$" required autocomplete="off" />
    </label>
  );
  const create: Request = {
    ...{ title: "New consumer group", action: "Create" },
    body: (
      <>
        <label>
          Name
          <input name="group" required autocomplete="off" />
        </label>
        {position}
      </>
    ),
    write: (input) => ({ words: ["XGROUP", "CREATE", name, input("group"), input("id").trim()] }),
  };
  const setId = (one: Bytes): Request => ({
    ...{ title: `Set the last delivered ID of ${keyLabel(one)}`, action: "Set ID", body: position },
    write: (input) => ({ words: ["XGROUP", "SETID", name, one, input("id").trim()] }),
  });
  const destroy = (one: Bytes): Request => ({
    ...{ title: `Destroy the group ${keyLabel(one)}?`, action: "Destroy", isDangerous: true },
    body: (
      <p>Its consumers and its list of pending entries will be deleted. The entries stay in the stream.</p>
    ),
    write: () => ({
      words: ["XGROUP", "DESTROY", name, one],
      ifNone: "changed",
      conflict: "This group no longer exists.",
    }),
  });
  return (
    <>
      <div class="title">
        <h3>Consumer groups</h3>
        <button type="button" onClick={() => ask(create)}>
          New group
        </button>
      </div>
      <Failed error={error} />
      <Table
        {...{ rows: groups, error, keyOf: nameOf, empty: "This stream has no consumer groups." }}
        columns={[
          {
            ...{ name: "Group", isTitle: true, width: 30 },
            cell: (row) => (
              <button
                type="button"
                class="link"
                aria-pressed={nameOf(row) === group}
                onClick={() => choose(nameOf(row))}
              >
                {keyLabel(nameOf(row))}
              </button>
            ),
          },
          { name: "Pending", isNumber: true, cell: ({ pending }) => number(Number(pending)) },
          {
            name: "Lag",
            isNumber: true,
            cell: ({ lag }) => (lag === null ? "unknown" : number(Number(lag))),
          },
          { name: "Last delivered", cell: (row) => <code>{shown(row["last-delivered-id"])}</code> },
        ]}
        actions={(row) => (
          <>
            <Action act={() => ask(setId(nameOf(row)))}>Set ID</Action>
            <Action act={() => ask(destroy(nameOf(row)))}>Destroy</Action>
          </>
        )}
      />
      {group !== undefined && <Group key={group} {...{ db, name, version, group, ask }} />}
      {request && (
        <Dialog
          {...{ title: request.title, action: request.action, isDangerous: request.isDangerous === true }}
          close={() => {
            ask(undefined);
            edited();
          }}
          act={async (form) => send(db, await request.write((field) => encode(String(form.get(field)))))}
        >
          {request.body}
        </Dialog>
      )}
    </>
  );
}

interface GroupProps extends Omit<ContentProps, "edited"> {
  readonly group: Bytes;
  readonly ask: (request: Request) => void;
}

function Group({ db, name, version, group, ask }: GroupProps) {
  const target = [wire(name), wire(group)];
  const [offsets, setOffsets] = useState<readonly number[]>([]);
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const { data, error } = useLoad(
    async () => {
      const [consumers, pending] = await Promise.all([
        call(cluster.base, db, "XINFO", "CONSUMERS", ...target),
        call(cluster.base, db, "XPENDING", ...target, cursors.at(-1) ?? "-", "+", pageRows + 1),
      ]);
      return { consumers: items(consumers).map(fields), pending: items(pending).map(items) };
    },
    [version, cursors],
    pollIntervalMs,
  );
  const start = offsets.at(-1) ?? 0;
  const end = start + pageRows;
  const remove = (consumer: Fields): Request => ({
    ...{ title: `Remove the consumer ${keyLabel(nameOf(consumer))}?`, action: "Remove", isDangerous: true },
    body: <p>Its pending entries (currently {shown(consumer.pending)}) will not be delivered again.</p>,
    async write() {
      const consumers = items(await call(cluster.base, db, "XINFO", "CONSUMERS", ...target)).map(fields);
      const pending = Number(consumers.find((one) => nameOf(one) === nameOf(consumer))?.pending);
      if (pending > Number(consumer.pending))
        throw new Conflict(
          `This consumer now has ${count(pending, "pending entry", "pending entries")}, so it was not removed.`,
        );
      return { words: ["XGROUP", "DELCONSUMER", name, group, nameOf(consumer)] };
    },
  });
  const acknowledge = (id: string): Request => ({
    ...{ title: `Acknowledge ${id}?`, action: "Acknowledge" },
    body: <p>The group will treat this entry as processed.</p>,
    write: () => ({
      words: ["XACK", name, group, id],
      ifNone: "changed",
      conflict: "This entry is no longer pending.",
    }),
  });
  const claim = (id: string, idleMs: number): Request => ({
    ...{ title: `Claim ${id}`, action: "Claim" },
    body: (
      <label>
        New consumer
        <input name="consumer" required autocomplete="off" />
      </label>
    ),
    write: (input) => ({
      // A delivery resets the idle time, so the entry is not taken from a consumer that has just received it.
      words: ["XCLAIM", name, group, input("consumer"), `${Math.max(0, idleMs)}`, id, "JUSTID"],
      ifNone: "changed",
      conflict: "This entry is no longer pending, or has been delivered again.",
    }),
  });
  return (
    <>
      <h3>Consumers of {keyLabel(group)}</h3>
      <Failed error={error} />
      <Table
        {...{
          rows: data?.consumers.slice(start, end),
          error,
          keyOf: nameOf,
          empty: "No consumer has read yet.",
        }}
        columns={[
          { name: "Consumer", isTitle: true, width: 55, cell: (row) => keyLabel(nameOf(row)) },
          { name: "Pending", isNumber: true, cell: ({ pending }) => number(Number(pending)) },
          { name: "Idle", isNumber: true, cell: ({ idle }) => duration(Number(idle)) },
        ]}
        actions={(row) => <Action act={() => ask(remove(row))}>Remove</Action>}
        paging={{
          cursors: offsets,
          next: end < (data?.consumers.length ?? 0) ? end : undefined,
          move: setOffsets,
        }}
      />
      <h3>Pending entries of {keyLabel(group)}</h3>
      <Table
        {...{
          rows: data?.pending.slice(0, pageRows),
          error,
          empty: "All delivered entries are acknowledged.",
        }}
        keyOf={([id]) => shown(id)}
        columns={[
          { name: "ID", isTitle: true, cell: ([id]) => <StreamId id={shown(id)} /> },
          { name: "Consumer", width: 30, cell: ([, consumer]) => keyLabel(bytesOf(consumer)) },
          { name: "Idle", isNumber: true, cell: ([, , idle]) => duration(Math.max(0, Number(idle))) },
          { name: "Deliveries", isNumber: true, cell: ([, , , deliveries]) => shown(deliveries) },
        ]}
        actions={([id, , idle]) => (
          <>
            <Action act={() => ask(acknowledge(shown(id)))}>Ack</Action>
            <Action act={() => ask(claim(shown(id), Number(idle)))}>Claim</Action>
          </>
        )}
        paging={{ cursors, next: shown(data?.pending[pageRows]?.[0]) || undefined, move: setCursors }}
      />
    </>
  );
}

function nameOf({ name }: Fields): Bytes {
  return bytesOf(name);
}
