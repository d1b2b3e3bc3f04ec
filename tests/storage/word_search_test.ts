/** The search by words. */
import { assertEquals } from "@std/assert";
import { filterByWords } from "../../lib/storage/word_search.ts";

/** Names, each with queries that find only that name. */
const cases: Readonly<Record<string, readonly string[]>> = {
  "Taxes/2025/Tax return.pdf": ["tax 2025", " 2025  TAX ", "return_tax", "taxreturn", "pdf/turn", "(tax)*[pdf]\\"],
  "Straße/Müller café.txt": ["STRASSE muller", "STRAẞE", "cafe", "MÜLLER"],
  "Søren Ærø Łódź": ["soren aero lodz", "SØREN"],
  "İstanbul ışık": ["istanbul ISIK", "ıstanbul İŞİK"],
  "ΟΔΌΣ Ёлка": ["οδος елка"],
  "確定申告/がっこう 𠮷田.pdf": ["申告　がっこう", "𠮷", "ＰＤＦ 確"],
  "세금 신고서": ["신고 세금"],
  "O’Brien e-mail 2020-12-01 #3 🎉": ["obrien email", "o'brien", "20201201", "#", "🎉"],
  ["ﬃ".repeat(300) + "x"]: ["ffix"],
};

Deno.test("words match in any order, whatever their case, accents, separators and form of Unicode", () => {
  for (const [ofNames, ofQuery] of [["NFC", "NFD"], ["NFD", "NFC"]]) {
    const lines = Object.keys(cases).join("\n").normalize(ofNames);
    for (const [name, queries] of Object.entries(cases)) {
      for (const query of queries) {
        assertEquals(filterByWords(query.normalize(ofQuery))(lines), [name.normalize(ofNames)], query);
      }
    }
  }
});

Deno.test("one name has to have all words, and a word spans separators only from the start of a word", () => {
  for (const query of ["tax cafe", "2012", "pdfstrasse", "かっこう", ".*", "\0", "a".repeat(9000)]) {
    assertEquals(filterByWords(query)(Object.keys(cases).join("\n")), [], query);
  }
});

Deno.test("a date finds only its day, however the name writes it", () => {
  const days = ["2025/02/20/a", "IMG_20250220", "scan2025_02_20"];
  const lines = [...days, "2025-03-01", "2025-20-02"].join("\n");
  for (const query of ["2025-02-20", "2025.02"]) assertEquals(filterByWords(query)(lines), days, query);
  assertEquals(filterByWords("1.".repeat(5000))(lines), []);
});

Deno.test("a # and a dot have to be in the name, except for a dot at the end of a word", () => {
  const names = ["Documents/Dr Who 3.txt", "a final.doc", "c#/bug #3", "music 12", "v1.2"];
  const found: Readonly<Record<string, readonly string[]>> = {
    ".doc": ["a final.doc"],
    "a.doc": ["a final.doc"],
    "#3": ["c#/bug #3"],
    "bug#3": ["c#/bug #3"],
    "C#": ["c#/bug #3"],
    "3 #": ["c#/bug #3"],
    "1.2": ["v1.2"],
    "Dr. Who": ["Documents/Dr Who 3.txt"],
  };
  for (const [query, wanted] of Object.entries(found)) {
    assertEquals(filterByWords(query)(names.join("\n")), wanted, query);
  }
  assertEquals(filterByWords(`${"1.".repeat(15)}2`)("1.........".repeat(100)), []);
});
