import { useState } from "preact/hooks";
import type { Text } from "../../src/http/api.ts";
import { call, Failure } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { Dialog } from "../parts/dialog.tsx";
import { kinds } from "./kinds.ts";

interface NewKeyProps {
  readonly db: number;
  readonly close: () => void;
  readonly made: (key: Text) => void;
}

export function NewKey({ db, close, made }: NewKeyProps) {
  const [type, setType] = useState("string");
  const columns = kinds[type]?.columns ?? ["Value"];
  return (
    <Dialog
      {...{ title: "New key", action: "Create", close }}
      act={async (form) => {
        const key = String(form.get("key"));
        const cells = columns.map((column) => String(form.get(column)));
        const { base } = cluster;
        if ((await call(base, db, "EXISTS", key)) !== 0) throw new Failure("This key already exists.");
        await call(base, db, ...(kinds[type]?.add(key, cells) ?? ["SET", key, cells[0]!, "NX"]));
        made(key);
      }}
    >
      <label>
        Name
        <input name="key" required autocomplete="off" />
      </label>
      <label>
        Type
        <select value={type} onChange={(event) => setType(event.currentTarget.value)}>
          <option>string</option>
          {Object.keys(kinds).map((kind) => (
            <option key={kind}>{kind}</option>
          ))}
        </select>
      </label>
      {columns.map((column) => (
        <label key={column}>
          {column}
          <input name={column} autocomplete="off" />
        </label>
      ))}
    </Dialog>
  );
}
