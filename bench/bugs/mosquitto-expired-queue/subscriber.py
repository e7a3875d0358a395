import os
import sys

sys.path.insert(0, "lib/client")
import paho.mqtt.client as mqtt

received = os.open(sys.argv[2], os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_SYNC)
client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, "subscriber", clean_session=False)
client.on_subscribe = lambda *_: print("connected", flush=True)
client.on_connect = lambda _, __, flags, *___: client.on_subscribe() if flags.session_present else client.subscribe("readings", 1)
# A power failure can tear a write. The first line end keeps its remains apart from the next message.
client.on_message = lambda _, __, message: os.write(received, b"\n" + message.payload + b"\n")
client.reconnect_delay_set(1, 2)
client.connect_async(sys.argv[1], keepalive=3)
client.loop_forever(retry_first_connection=True)
