import { useState } from "preact/hooks";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { TextEditor } from "../editor/text-editor.tsx";
import { type Bytes, wire } from "../parts/bytes.ts";
import { Failed } from "../parts/failed.tsx";
import { number } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { Table } from "../parts/table.tsx";
import { fields } from "../parts/text.ts";
import type { ContentProps } from "./elements.tsx";

/** Shows how full a Bloom filter is, and tests an item. The items of a filter cannot be listed. */
export function FilterView({ db, name, version }: ContentProps) {
  const [item, setItem] = useState<Bytes>("");
  const info = useLoad(async () => [fields(await call(cluster.base, db, "BF.INFO", wire(name)))], [version]);
  const test = useLoad(
    async () => ({
      item,
      exists: item !== "" && (await call(cluster.base, db, "BF.EXISTS", wire(name), wire(item))),
    }),
    [version, item],
  );
  const column = (title: string, field: string) => ({
    name: title,
    isNumber: true,
    cell: (row: ReturnType<typeof fields>) => (row[field] === null ? "none" : number(Number(row[field]))),
  });
  return (
    <>
      <Failed error={info.error ?? test.error} />
      <Table
        {...{ rows: info.data, error: info.error, keyOf: () => name, empty: "" }}
        columns={[
          column("Items", "Number of items inserted"),
          column("Capacity", "Capacity"),
          column("Layers", "Number of filters"),
          column("Expansion", "Expansion rate"),
        ]}
      />
      <div class="field">
        Test an item
        <TextEditor label="Test an item" isName value={item} change={setItem} />
      </div>
      <p role="status">
        {item !== "" &&
          test.data?.item === item &&
          (test.data.exists ? "This item has probably been added." : "This item has not been added.")}
      </p>
    </>
  );
}
