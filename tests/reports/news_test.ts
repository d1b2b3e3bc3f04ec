/** Which changes of the ring are news, and how the page describes them. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { describeEnding, describeNews, isEnding, NewsWatch, type Told } from "../../lib/reports/server_news.ts";

type Status = "alive" | "suspect" | "dead" | "left" | "full";

const second = 1000;
const date = new Date(2026, 11, 20, 7, 52).getTime();

/**
 * Plays states of the servers a, b and so on, each from a second on; returns the titles of all news with their second.
 */
function play(
  states: Readonly<Record<number, readonly Status[]>>,
  { until = 600, told: before = {} as Told } = {},
): string[] {
  const watch = new NewsWatch();
  const titles: string[] = [];
  let told = before;
  let members: Parameters<NewsWatch["observe"]>[0] = [];
  for (let at = 0; at <= until; at++) {
    members = states[at]?.map((status, index) => ({
      id: `id ${index}`,
      name: "abcdef".charAt(index),
      ...(status === "full" ? { status: "alive", full: true } : { status }),
    })) ?? members;
    watch.observe(members, at * second);
    const found = watch.look(told, { now: at * second, date: date + at * second });
    told = found.told;
    if (found.news === undefined) continue;
    const described = describeNews(found.news, date + at * second);
    titles.push(...described.map(({ title }) => `${at}: ${title}`));
  }
  return titles;
}

Deno.test("a server that is gone for 30 seconds is news, once, and so is its return", () => {
  assertEquals(play({ 0: ["alive", "alive"], 60: ["alive", "dead"], 300: ["alive", "alive"] }), [
    "90: b has not answered since 07:53",
    "330: b is back since 07:57",
  ]);
});

Deno.test("a server that is restarted within 30 seconds is no news", () => {
  assertEquals(play({ 0: ["alive", "alive"], 60: ["alive", "dead"], 89: ["alive", "alive"] }), []);
});

Deno.test("a server that leaves on request is no news", () => {
  assertEquals(play({ 0: ["alive", "alive"], 60: ["alive", "left"] }), []);
  assertEquals(play({ 0: ["alive", "left"] }, { told: { "id 1": "gone" } }), []);
});

Deno.test("servers that go one after the other are one message with all names", () => {
  const titles = play({
    0: ["alive", "alive", "alive", "alive"],
    10: ["alive", "dead", "alive", "alive"],
    25: ["alive", "dead", "suspect", "alive"],
    30: ["alive", "dead", "dead", "alive"],
  });
  assertEquals(titles, ["60: 2 of 4 servers do not answer"]);
});

Deno.test("a server that keeps failing does not hold back the news of another", () => {
  const states: Record<number, readonly Status[]> = { 0: ["alive", "alive", "alive"] };
  for (let at = 10; at < 200; at += 10) {
    states[at] = ["alive", "dead", at % 20 === 0 ? "dead" : "alive"];
  }
  assertEquals(play(states, { until: 190 }), ["50: b has not answered since 07:52"]);
});

Deno.test("another server continues with the news that the first has already sent", () => {
  const states = { 0: ["alive", "dead", "dead"] } as const;
  assertEquals(play(states, { told: { "id 1": "gone", "id 2": "gone" } }), []);
  assertEquals(play(states, { told: { "id 1": "gone" } }), ["30: 2 of 3 servers do not answer"]);
});

Deno.test("a disk that is full repeatedly is news at most once an hour", () => {
  const states: Record<number, readonly Status[]> = {};
  for (let at = 0; at < 7000; at += 100) states[at] = [at % 200 === 0 ? "alive" : "full"];
  const full = "a is full, and takes no new files";
  assertEquals(play(states, { until: 7000 }), [`130: ${full}`]);
  assertEquals(play({ 0: ["full"], 100: ["alive"], 4000: ["full"] }, { until: 5000 }), [
    `30: ${full}`,
    `4030: ${full}`,
  ]);
});

Deno.test("describeNews() names all servers, and says what to do", () => {
  const [a, b, c, d] = ["a", "b", "c", "d"].map((name) => ({ name, since: date }));
  if (!a || !b || !c || !d) throw new Error("Four names are needed");
  const [gone, full] = describeNews({ gone: [a, b, c, d], full: [a], back: [], live: [a] }, date);
  assertStringIncludes(String(gone?.why[0]), "a, b, c and d since 07:52.");
  assertEquals([gone?.steps?.length, full?.steps?.length], [3, 3]);
});

Deno.test("a certificate ends when it should have been renewed, also one with a short life", () => {
  const day = 86_400_000;
  const endsIn = (days: number, life: number) =>
    isEnding({ from: date + (days - life) * day, until: date + days * day }, date);
  assertEquals([endsIn(11, 90), endsIn(9, 90), endsIn(2, 6), endsIn(1, 6)], [...[false, true, false, true]]);
  const { title } = describeEnding({ hosts: "a.example", until: date + 9 * day }, date);
  assertEquals(title, "The certificate of a.example ends on 29 Dec 2026");
});
