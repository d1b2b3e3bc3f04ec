import { assertEquals } from "@std/assert";
import { parseServerCommand } from "../../lib/cli/server/server_flags.ts";
import { joinCommand } from "../../lib/page/servers/join_command.ts";

Deno.test("joinCommand() gives the flags that another server of the ring takes", () => {
  const commands = [
    ["127.0.1.1:4043", "http", false, "--prev-port 4043"],
    ["127.0.1.1:4043", "http", true, "--prev-port 4043 --secret-file ring.secret"],
    ["127.0.0.9:4044", "http", false, "--prev-ip 127.0.0.9 --prev-port 4044"],
    ["127.0.0.9.c2f54653.hidden:4044", "http", false, "--prev-ip 127.0.0.9 --prev-port 4044"],
    ["10.0.0.1:4043", "http", false, "--ip ITS_IP --prev-ip 10.0.0.1 --prev-port 4043 --insecure"],
    [
      ...["10.0.0.1:4043", "http", true] as const,
      "--ip ITS_IP --prev-ip 10.0.0.1 --prev-port 4043 --secret-file ring.secret",
    ],
    [
      ...["127.0.1.1:4043", "https", true] as const,
      "--prev-port 4043 --secret-file ring.secret --tls-cert ring.pem --tls-key ring.key --tls-ca ca.pem",
    ],
  ] as const;
  for (const [address, scheme, hasSecret, flags] of commands) {
    const member = {
      id: "a",
      incarnation: 1,
      status: "alive",
      position: "8",
      address,
      web: `${scheme}://${address}/`,
    } as const;
    assertEquals(joinCommand(member, { hasSecret }), `ring server ${flags}`);
    const invited = joinCommand(member, { hasSecret: true, takesInvitations: true });
    assertEquals(invited, "ring server --join INVITATION");
    // Throws if `ring server` would reject the flags.
    parseServerCommand(flags.replace("ITS_IP", "10.0.0.2").split(" "));
  }
});
