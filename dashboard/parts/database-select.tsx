import { databases } from "./route.ts";

interface DatabaseSelectProps {
  readonly db: number;
  readonly choose: (db: number) => void;
}

/** A drop-down list of the sixteen databases. */
export function DatabaseSelect({ db, choose }: DatabaseSelectProps) {
  return (
    <select aria-label="Database" value={db} onChange={(event) => choose(Number(event.currentTarget.value))}>
      {Array.from({ length: databases }, (_, index) => (
        <option key={index} value={index}>
          db {index}
        </option>
      ))}
    </select>
  );
}
