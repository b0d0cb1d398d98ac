import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { CommandHelp } from "../../src/http/api.ts";
import { cluster } from "../cluster/cluster.ts";
import { textareaProps } from "../editor/editor.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { useRetained } from "../parts/retained.ts";
import { useSignal } from "../parts/signal.ts";
import { session } from "./session.ts";

const needsConfirmation = /^\W*(flushall|flushdb|shutdown)\b/i;
const suggestionsMax = 8;
const activities = { subscribed: "Listening for messages", monitor: "Monitoring commands" } as const;

/** A command console, like redis-cli, with the permissions of the logged-in user. */
export function ConsolePage() {
  const { outputs, member, failure, state, isWaiting } = useSignal(session);
  const { reachable: members, sharding, isSharded } = useSignal(cluster);
  const [unconfirmed, setUnconfirmed] = useState<readonly string[]>();
  const log = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useEffect(() => void session.connect(), []);
  useLayoutEffect(() => {
    if (isAtEnd.current) log.current!.scrollTop = log.current!.scrollHeight;
  });
  const submit = (lines: readonly string[]): void => {
    isAtEnd.current = true;
    if (lines.some((line) => needsConfirmation.test(line))) setUnconfirmed(lines);
    else session.submit(lines);
  };
  const listening =
    state.mode === "subscribed" || state.mode === "monitor" ? activities[state.mode] : undefined;
  const activity = listening ?? (isWaiting ? "Waiting for the reply" : undefined);
  return (
    <section class="console">
      <header>
        <div>
          <h2>Console</h2>
          <p class="remark">{member === "" ? "Not connected" : `Connected to ${member}`}</p>
        </div>
        {members.length > 1 && (
          <select
            aria-label="Member"
            value={member}
            onChange={({ currentTarget }) =>
              session.reconnect(members.find(({ id }) => id === currentTarget.value)?.base)
            }
          >
            {members.map(({ id }) => (
              <option key={id}>{id}</option>
            ))}
          </select>
        )}
        <button type="button" onClick={() => session.reconnect()}>
          Reconnect
        </button>
        <button type="button" onClick={() => session.clear()}>
          Clear
        </button>
      </header>
      {isSharded && !sharding!.isForwarding && (
        <p class="notice">
          This console serves shard {sharding!.own} only (redirect moved). Keys of other shards get MOVED, and
          SCAN, KEYS, DBSIZE and FLUSHALL cover only this shard.
        </p>
      )}
      <div
        class="log"
        role="log"
        ref={log}
        onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
          isAtEnd.current = scrollHeight - scrollTop - clientHeight < 40;
        }}
      >
        {outputs.length === 0 && failure === undefined && (
          <p class="empty">
            Enter any command, quoted as in redis-cli. Transactions, blocking commands and Pub/Sub work too.
          </p>
        )}
        {outputs.map(({ id, kind, text, prompt }) => (
          <pre key={id} class={kind}>
            {kind === "command" && <span class="prompt">{prompt} </span>}
            {text}
          </pre>
        ))}
        <Failed error={failure} />
        {activity && (
          <p class="activity">
            {activity}…
            <button type="button" onClick={() => session.reconnect()}>
              Stop
            </button>
          </p>
        )}
      </div>
      <CommandLine submit={submit} />
      {unconfirmed && (
        <Dialog
          {...{ title: "Execute this command?", action: "Execute", isDangerous: true }}
          close={() => setUnconfirmed(undefined)}
          act={() => session.submit(unconfirmed)}
        >
          <pre>{unconfirmed.filter((line) => needsConfirmation.test(line)).join("\n")}</pre>
          {warningsOf(unconfirmed).map((warning) => (
            <p key={warning}>{warning}</p>
          ))}
        </Dialog>
      )}
    </section>
  );
}

/** Says what the lines that need a confirmation do. */
function warningsOf(lines: readonly string[]): string[] {
  const { state, member, isWaiting } = session;
  const warnings = new Set<string>();
  let database = `database ${state.db}`;
  if (isWaiting || state.mode === "transaction") database += " (unless a queued SELECT changes it)";
  for (const line of lines) {
    const selected = /^\W*select\W+(\d+)/i.exec(line)?.[1];
    if (selected !== undefined) database = `database ${selected} (provided that SELECT succeeds)`;
    const name = needsConfirmation.exec(line)?.[1]?.toUpperCase();
    const scope = name === "FLUSHDB" ? database : "all databases";
    if (name === "SHUTDOWN") warnings.add(`SHUTDOWN stops ${member || "this member"}.`);
    else if (name) warnings.add(`${name} permanently deletes the keys of ${scope} from all members.`);
  }
  return [...warnings];
}

function CommandLine({ submit }: { readonly submit: (lines: readonly string[]) => void }) {
  const { prompt, history, commands } = session;
  const [text, setText] = useRetained("command line", "");
  /** How many steps the user has gone back in the history. */
  const [back, setBack] = useState(0);
  const input = useRef<HTMLTextAreaElement>(null);
  useEffect(() => input.current!.focus(), []);
  const typed = text.trimStart().replace(/\s+/g, " ").toUpperCase();
  const help = commands.findLast(({ name }) => `${typed} `.startsWith(`${name} `));
  const suggestions = typed === "" ? [] : commands.filter(({ name }) => name.startsWith(typed));
  const run = (): void => {
    const lines = input.current!.value.split("\n").filter((line) => line.trim() !== "");
    submit(lines);
    input.current!.value = "";
    setText("");
    setBack(0);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const { key, shiftKey, isComposing } = event;
    if (shiftKey || isComposing) return;
    if (key === "Enter") run();
    else if (key === "Tab" && help === undefined && suggestions.length > 0)
      setText(`${suggestions[0]!.name} `);
    else if ((key === "ArrowUp" || key === "ArrowDown") && !text.includes("\n")) {
      const steps = Math.max(0, Math.min(history.length, back + (key === "ArrowUp" ? 1 : -1)));
      if (steps !== back) setText(history[history.length - steps] ?? "");
      setBack(steps);
    } else return;
    event.preventDefault();
  };
  return (
    <footer>
      <div class="command-line">
        <span class="prompt">{prompt}</span>
        <textarea
          {...textareaProps({ label: "Command", value: text, change: setText })}
          {...{ ref: input, rows: text.split("\n", 6).length, value: text, onKeyDown }}
          onInput={(event) => setText(event.currentTarget.value)}
        />
        <button type="button" class="main" onClick={run}>
          Run
        </button>
      </div>
      <Hint help={help} suggestions={suggestions} />
    </footer>
  );
}

function Hint({
  help,
  suggestions,
}: {
  readonly help: CommandHelp | undefined;
  readonly suggestions: readonly CommandHelp[];
}) {
  if (help !== undefined)
    return (
      <p class="hint">
        <code>
          {help.name} {help.syntax}
        </code>
        {help.summary}
      </p>
    );
  const names = suggestions.slice(0, suggestionsMax).map(({ name }) => name);
  return (
    <p class="hint">
      {names.length > 0 && <code>{names.join(" · ")}</code>}
      Tab completes a command, and ↑ recalls an earlier one.
    </p>
  );
}
