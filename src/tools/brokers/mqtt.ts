/** Mosquitto, with a subscriber whose session survives a restart. */
import { existsSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { connect, type MqttClient } from "mqtt";
import { freePort } from "../free-port.ts";
import { run } from "../run-command.ts";
import { BROKER_PASSWORD, type Broker, type BrokerKind, type Certificate, recordInBody } from "./broker.ts";
import { fromDebian, ServerProcess } from "./server-process.ts";

const PROGRAM = "/usr/sbin/mosquitto";
const TOPIC = "store/events";

export interface MqttBroker extends Broker {
  /** The URL of the listener for WebSockets. */
  readonly webSocketUrl: string;
}

/** `more` has further lines of the configuration. */
export async function startMosquitto(directory: string, certificate?: Certificate, more = ""): Promise<MqttBroker> {
  const port = await freePort([1, 2]);
  const tls = certificate ? `certfile ${certificate.certFile}\nkeyfile ${certificate.keyFile}` : "";
  run(["mosquitto_passwd", "-c", "-b", join(directory, "passwords"), "store", BROKER_PASSWORD]);
  const lines = [
    `user ${userInfo().username}\npassword_file passwords\npersistence true\nmax_queued_messages 0\nset_tcp_nodelay true\n${more}`,
    `listener ${port} 127.0.0.1`,
    `listener ${port + 1} 127.0.0.1\n${tls}`,
    `listener ${port + 2} 127.0.0.1\nprotocol websockets\nsocket_domain ipv4\n${tls}`,
  ];
  writeFileSync(join(directory, "mosquitto.conf"), `${lines.join("\n")}\n`);
  const messages: string[] = [];
  let subscriber: MqttClient | undefined;
  const server = new ServerProcess({
    command: [PROGRAM, "-c", "mosquitto.conf"],
    directory,
    async connect() {
      const session = { clientId: "subscriber", clean: false, username: "store", password: BROKER_PASSWORD, reconnectPeriod: 0 };
      const client = connect(`mqtt://127.0.0.1:${port}`, session);
      client.on("message", (_topic, payload) => messages.push(payload.toString()));
      await new Promise((resolve, reject) => client.once("connect", resolve).on("error", reject));
      await client.subscribeAsync(TOPIC, { qos: 1 });
      subscriber = client;
    },
  });
  await server.start();
  const stop = async (): Promise<void> => {
    await subscriber?.endAsync();
    await server.stop();
  };
  const url = `${tls ? "ssl" : "tcp"}://127.0.0.1:${port + 1}`;
  return {
    settings: { BROKER: url, TOPIC, QOS: "1", USERNAME: "store", PASSWORD: BROKER_PASSWORD },
    webSocketUrl: `${tls ? "wss" : "ws"}://127.0.0.1:${port + 2}`,
    take: () => Promise.resolve(messages.splice(0)),
    stop,
    resume: () => server.start(),
    [Symbol.asyncDispose]: stop,
  };
}

export const MQTT: BrokerKind = {
  title: "MQTT",
  arnKind: "mqtt",
  variableKind: "MQTT",
  ...fromDebian("mosquitto", () => existsSync(PROGRAM)),
  start: startMosquitto,
  recordOf: recordInBody,
};
