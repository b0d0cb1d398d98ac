import { useState } from "preact/hooks";
import { call, Failure } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, encode, wire } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { ElementInputs, emptyCells } from "./element-inputs.tsx";
import { type Kind, kinds } from "./kinds.ts";
import { write } from "./writes.ts";

interface NewKeyProps {
  readonly db: number;
  readonly close: () => void;
  readonly made: (key: Bytes) => void;
}

const string: Pick<Kind, "inputs"> = { inputs: [{ name: "Value", is: "value" }] };

export function NewKey({ db, close, made }: NewKeyProps) {
  const [{ type, cells }, setForm] = useState({ type: "string", cells: [""] as readonly Bytes[] });
  const kind = kinds[type];
  return (
    <Dialog
      {...{ title: "New key", action: "Create", close, isWide: true }}
      act={async (form) => {
        const key = encode(String(form.get("key")));
        const exists = kind
          ? (await call(cluster.base, db, "EXISTS", wire(key))) !== 0
          : (await call(cluster.base, db, "SET", wire(key), wire(cells[0]!), "NX")) === null;
        if (exists) throw new Failure("This key already exists. Choose another name.");
        if (kind) await write(db, kind.add(key, cells));
        made(key);
      }}
    >
      <div class="pair">
        <label>
          Name
          <input name="key" required autocomplete="off" autocapitalize="off" spellcheck={false} />
        </label>
        <label>
          Type
          <select
            value={type}
            onChange={({ currentTarget: { value } }) =>
              setForm({ type: value, cells: emptyCells(kinds[value] ?? string) })
            }
          >
            {["string", ...Object.keys(kinds)].map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
      </div>
      <ElementInputs
        key={type}
        kind={kind ?? string}
        cells={cells}
        change={(next) => setForm({ type, cells: next })}
      />
    </Dialog>
  );
}
