import { assertEquals } from "@std/assert";
import { warningsAbout } from "../../../lib/cli/server/unknown_variables.ts";

Deno.test("an unknown variable gets a warning that names the one that was meant", () => {
  const meant = {
    RING_PRIVAT: "RING_PRIVATE",
    RING_SECERT: "RING_SECRET",
    RING_HTTPPORT: "RING_HTTP_PORT",
    RING_DATA_DIR: "RING_DATA",
    RING_HOST: "RING_IP",
    RING_private: "RING_PRIVATE",
    RING_COLOUR_SCHEME: undefined,
  };
  for (const [name, other] of Object.entries(meant)) {
    const [warning = "", ...more] = warningsAbout({ [name]: "a secret value" });
    assertEquals([/did you mean (\w+)\?/.exec(warning)?.[1], more], [other, []], name);
    assertEquals([warning.includes(name), warning.includes("a secret value")], [true, false]);
  }
});

Deno.test("the variables of other commands, of other programs and of Kubernetes get no warning", () => {
  const names = ["RING_PRIVATE", "RING_SECRET", "RING_SECRET_FILE", "RING_NET", "RING_TIMEOUT"].concat(
    "RING_PROGRAM",
    "RINGO",
    "HOME",
    "RING_SERVICE_HOST",
    "RING_PORT_4043_TCP_ADDR",
  );
  const environment = Object.fromEntries(names.map((name) => [name, "1"]));
  const more = { RING_PRIVAT: "", RING_WEB_PORT: "tcp://10.0.0.1:80" };
  assertEquals(warningsAbout({ ...environment, ...more }), []);
});
