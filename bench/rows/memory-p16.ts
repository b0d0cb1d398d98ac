import type { Row } from "../row.ts";
import { throughputRow } from "./throughput.ts";

export const memoryP16: Row = throughputRow({
  name: "memory-p16",
  pipeline: 16,
  requests: 600_000,
});
