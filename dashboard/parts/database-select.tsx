import { cluster } from "../cluster/cluster.ts";
import { userDatabases } from "../cluster/databases.ts";
import { useSignal } from "./signal.ts";

interface DatabaseSelectProps {
  readonly db: number;
  readonly choose: (db: number) => void;
  readonly disabled?: boolean;
}

const databasesMax = 256;

/** A drop-down list of the user's databases. While their number is not known, it lists all that may exist. */
export function DatabaseSelect({ db, choose, disabled = false }: DatabaseSelectProps) {
  const length = useSignal(cluster).layout?.databases ?? databasesMax;
  return (
    <select
      {...{ "aria-label": "Database", value: db, disabled }}
      onChange={(event) => choose(Number(event.currentTarget.value))}
    >
      {[...new Set([...(userDatabases.allowed ?? Array(length).keys()), db])].map((index) => (
        <option key={index} value={index}>
          db {index}
        </option>
      ))}
    </select>
  );
}
