import { useMemo, useRef, useState } from "preact/hooks";
import { DeleteButton } from "../bulk/delete.tsx";
import { deletionForm } from "../bulk/deletion.ts";
import { cluster } from "../cluster/cluster.ts";
import { Icon, Search, Segments } from "../parts/controls.tsx";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { useSettled } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { keyUrl, parseKeyUrl, useHash } from "../parts/route.ts";
import { useSignal } from "../parts/signal.ts";
import { KeyView } from "./key.tsx";
import { KeyList } from "./key-list.tsx";
import { NewKey } from "./new-key.tsx";
import { searchGlob } from "./pattern.ts";
import { TypeSelect } from "./types.tsx";

type Layout = "Tree" | "List";

/** The key browser. The URL holds the database and the selected key. */
export function KeysPage() {
  const { db, key: chosen } = parseKeyUrl(useHash());
  const [text, setText] = useRetained("key search", "");
  const search = useSettled(text);
  const [type, setType] = useRetained("key type", "");
  const [layouts, setLayouts] = useRetained<Record<"browse" | "search", Layout>>("key layouts", {
    browse: "Tree",
    search: "List",
  });
  const [isAdding, setAdding] = useState(false);
  const [refreshes, setRefreshes] = useState(0);
  const [edits, setEdits] = useState(0);
  const refresh = (): void => setRefreshes((count) => count + 1);
  // Scan again after an election, which may have interrupted the scan or ended an outage.
  const group = useSignal(cluster).layout?.cluster;
  const lastGroup = useRef(group);
  lastGroup.current = group ?? lastGroup.current;
  const leader = lastGroup.current?.leader;
  const { isDeleting } = useSignal(deletionForm);
  const version = `${refreshes} ${leader} ${isDeleting}`;
  const mode = search === "" ? "browse" : "search";
  const layout = layouts[mode];
  // The cluster is polled every second, which must not re-render thousands of rows.
  const list = useMemo(
    () => (
      <KeyList
        key={JSON.stringify([db, search, type, layout])}
        {...{ query: { db, search, type, isTree: layout === "Tree" }, chosen, version, edits }}
      >
        <button type="button" class="quiet square" aria-label="Refresh" title="Refresh" onClick={refresh}>
          <Icon name="refresh" />
        </button>
        <Segments<Layout>
          {...{ label: "Layout", names: ["Tree", "List"], chosen: layout }}
          choose={(name) => setLayouts({ ...layouts, [mode]: name })}
        />
      </KeyList>
    ),
    [db, search, type, layouts, chosen, version, edits],
  );
  return (
    <div class={`browser ${chosen === undefined ? "" : "chosen"}`}>
      <section class="found">
        <div class="filters">
          <Search
            label="Search for keys"
            placeholder="Search: user, or user:*:name"
            value={text}
            change={setText}
          />
          <button type="button" class="main" onClick={() => setAdding(true)}>
            New key
          </button>
          <DatabaseSelect db={db} choose={(other) => location.assign(keyUrl(other))} />
          <TypeSelect type={type} choose={setType} />
          <DeleteButton db={db} pattern={text === "" ? "*" : searchGlob(text)} type={type} />
        </div>
        {list}
      </section>
      {chosen === undefined ? (
        <section class="nothing">
          <Icon name="key" />
          <p>Select a key to view and edit it.</p>
        </section>
      ) : (
        <KeyView
          key={keyUrl(db, chosen)}
          {...{ db, name: chosen, version: `${refreshes} ${leader !== undefined} ${isDeleting}` }}
          changed={(what) => (what === "keys" ? refresh() : setEdits((count) => count + 1))}
        />
      )}
      {isAdding && (
        <NewKey
          db={db}
          close={() => {
            setAdding(false);
            refresh();
          }}
          made={(key) => location.assign(keyUrl(db, key))}
        />
      )}
    </div>
  );
}
