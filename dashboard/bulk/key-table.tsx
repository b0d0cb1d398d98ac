import { useDetails } from "../keys/details.ts";
import { TypeBadge } from "../keys/types.tsx";
import type { Bytes } from "../parts/bytes.ts";
import { Countdown } from "../parts/countdown.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes } from "../parts/format.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { Table } from "../parts/table.tsx";

interface KeyTableProps {
  readonly db: number;
  /** Details are loaded whenever this is another array. */
  readonly names: readonly Bytes[];
  /** The memory usage of each key, if it has already been measured. */
  readonly sizes?: readonly number[];
}

/** Lists keys with their current type and TTL. */
export function KeyTable({ db, names, sizes }: KeyTableProps) {
  const { details, error } = useDetails(db, names, "");
  const rows = names.map((name, i) => ({ name, ...details.get(name), ...(sizes && { size: sizes[i]! }) }));
  return (
    <>
      <Failed error={error} />
      <Table
        {...{ rows, empty: "No keys." }}
        keyOf={({ name }) => name}
        columns={[
          {
            ...{ name: "Key", isTitle: true, width: 70 },
            cell: ({ name }) => (
              <span class="clamped">
                <KeyLink db={db} name={name} />
              </span>
            ),
          },
          {
            name: "Type",
            cell: ({ type }) => type && <TypeBadge type={type} />,
          },
          { name: "TTL", isNumber: true, cell: ({ expiresAtMs }) => <Countdown expiresAtMs={expiresAtMs} /> },
          { name: "Memory", isNumber: true, cell: ({ size = 0 }) => size > 0 && bytes(size) },
        ]}
      />
    </>
  );
}
