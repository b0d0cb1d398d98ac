import { cluster } from "../cluster/cluster.ts";
import { userDatabases } from "../cluster/databases.ts";
import { useSignal } from "./signal.ts";

interface DatabaseSelectProps {
  readonly db: number;
  readonly choose: (db: number) => void;
  readonly disabled?: boolean;
}

const defaultDatabases = 16;
const databasesMax = 256;

/** A drop-down list of the user's databases. Without the INFO permission, it lists all that may exist. */
export function DatabaseSelect({ db, choose, disabled = false }: DatabaseSelectProps) {
  const { bestOverview } = useSignal(cluster);
  const length = bestOverview ? (bestOverview.databases ?? defaultDatabases) : databasesMax;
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
