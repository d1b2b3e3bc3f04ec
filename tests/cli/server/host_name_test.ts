/** The name of a server without `--name`. */
import { assertEquals } from "@std/assert";
import { hostNameAt } from "../../../lib/sync/host_name.ts";
import { needs } from "../../support/permission.ts";

Deno.test({
  name: "a server that others can reach has the name of its host, without the domain",
  ...needs("sys"),
  fn: () => {
    const { hostname } = Deno;
    const nameOf = (host: string, ip = "10.0.0.1") => {
      Deno.hostname = () => host;
      return hostNameAt(ip);
    };
    try {
      assertEquals([nameOf("attic"), nameOf("attic.example.org", "0.0.0.0")], ["attic", "attic"]);
      const unnamed = [nameOf("attic", "127.0.1.1"), nameOf("localhost"), nameOf("10.0.0.1")];
      assertEquals(unnamed, [undefined, undefined, undefined]);
    } finally {
      Deno.hostname = hostname;
    }
  },
});
