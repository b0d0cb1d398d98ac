import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { clock } from "./format.ts";

export interface Line {
  readonly name: string;
  /** The index of the line's colour in the member palette (`--member-N`). */
  readonly colorIndex: number;
  /** One value per timestamp; null where there is no sample. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  /** The current value, shown in large type. */
  readonly now: string;
  readonly remark: string;
  /** The timestamps of the x axis, in Unix seconds. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
}

const height = 150;

/** A time series chart with one line per member. Hovering shows the values at that time. */
export function Chart({ title, now, remark, times, lines, format }: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const caption = useRef<HTMLParagraphElement>(null);
  const plot = useRef<uPlot>();
  const shown = useRef({ lines, format, remark });
  shown.current = { lines, format, remark };
  const names = lines.map(({ name }) => name).join(" ");

  useEffect(() => {
    const element = container.current!;
    const reportCursor = (chart: uPlot): void => {
      const { idx } = chart.cursor;
      const { lines, format, remark } = shown.current;
      const values = lines.flatMap(({ name, values }) => {
        const value = values[idx ?? -1];
        return value === null || value === undefined ? [] : [`${name} ${format(value)}`];
      });
      const time = chart.data[0][idx ?? -1];
      caption.current!.textContent =
        time === undefined ? remark : `${clock(time * 1000)}: ${values.join(" · ") || "no data"}`;
    };
    const chart = new uPlot(
      {
        ...{ width: element.clientWidth, height, legend: { show: false }, padding: [8, 14, 0, 0] },
        cursor: { y: false, points: { size: 6 }, drag: { x: false, y: false } },
        scales: { y: { range: (_, __, max) => [0, Math.max(max * 1.1, 1e-3)] } },
        axes: [
          {
            ...{ stroke: () => color("--soft"), font: "11px system-ui", size: 24, space: 70 },
            ...{ grid: { show: false }, ticks: { show: false }, incrs: [60, 120, 300] },
            values: (_, seconds) => seconds.map((second) => clock(second * 1000).slice(0, 5)),
          },
          {
            ...{ stroke: () => color("--soft"), font: "11px system-ui", size: 52, space: 36 },
            ...{ grid: { stroke: () => color("--line"), width: 1 }, ticks: { show: false } },
            values: (_, values) => values.map((value) => shown.current.format(value)),
          },
        ],
        series: [
          {},
          ...shown.current.lines.map((line) => ({
            ...{ label: line.name, width: 1.5 },
            points: {
              show: false,
              filter: isolatedSamples,
              size: 6,
              fill: () => color(`--member-${line.colorIndex}`),
            },
            stroke: () => color(`--member-${line.colorIndex}`),
          })),
        ],
        hooks: { setCursor: [reportCursor] },
      },
      [[], ...shown.current.lines.map(() => [])],
      element,
    );
    plot.current = chart;
    const sizes = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    sizes.observe(element);
    const theme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = (): void => chart.redraw();
    theme.addEventListener("change", redraw);
    return () => {
      theme.removeEventListener("change", redraw);
      sizes.disconnect();
      chart.destroy();
    };
  }, [names]);

  useEffect(() => {
    plot.current?.setData([times, ...lines.map(({ values }) => values)] as uPlot.AlignedData);
  });

  return (
    <section class="chart">
      <h3>{title}</h3>
      <p class="figure">{now}</p>
      <div ref={container} role="img" aria-label={`${title} over the last few minutes: currently ${now}`} />
      <p class="remark" ref={caption}>
        {remark}
      </p>
    </section>
  );
}

/**
 * Returns the indexes of samples that have no neighbour. A line cannot show them, so they are drawn as
 * points.
 */
function isolatedSamples({ data }: uPlot, series: number): number[] {
  const has = (at: number): boolean => typeof data[series]![at] === "number";
  return Array.from(data[0], (_, at) => at).filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}

function color(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name);
}
