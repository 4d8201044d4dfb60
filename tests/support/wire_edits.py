"""What recorders and networks may do to a wire: begin late, and add harmless messages."""

from itertools import count

UNRELATED = (
    ("KVServer.Get", {"Key": "k"}, {"Value": "v", "Err": "OK"}),
    ("MsgProp", {"Entries": [{"Data": "x"}]}, None),
    ("Ping", {}, {}),
)


def begun_at(records, start, *, says_running=False, sends_late=False):
    """The wire of a recorder that begins at ``start``. A message that is under way is left out, or
    if it ``sends_late`` recorded as it arrives."""
    before, mark = records[:start], {"running": True} if says_running else {}
    lives = {each["server"]: each | mark for each in before if each["e"] == "up"}
    known = {each["life"] for each in lives.values()}
    kept = [each for each in before if each["e"] in ("item", "cluster")] + list(lives.values())
    under_way = {each["id"]: each for each in before if each["e"] == "send" and sends_late}
    sent, calls = set(), set()
    for each in records[start:]:
        event = each["e"]
        if event == "up":
            known.add(each["life"])
        if "life" in each and each["life"] not in known:
            continue
        if event == "send":
            sent.add(each["id"])
        elif event == "deliver":
            if (late := under_way.pop(each["id"], None)) and late["life"] in known:
                kept.append(late)
                sent.add(each["id"])
            if each["id"] not in sent:
                continue
            calls.add(each["call"])
        elif "call" in each and each["call"] not in calls:
            continue
        kept.append(each)
    return kept


def with_noise(records, random, share=0.2):
    """The wire with unrelated calls, and with copies of messages that have arrived before. A copy
    may arrive at any later time, and may be sent again, even after its sender's crash."""
    numbers, lives, sent, arrived, noisy = count(10**6), {}, {}, [], []
    for each in records:
        noisy.append(each)
        if each["e"] == "up":
            lives[each["server"]] = each["life"]
        elif each["e"] == "down":
            lives.pop(each["server"], None)
        elif each["e"] == "send":
            sent[each["id"]] = each
        elif each["e"] == "deliver":
            arrived.append(sent[each["id"]])
        if not arrived or random.random() > share:
            continue
        request, reply, kind = random.choice(arrived), None, random.randrange(3)
        if kind == 0:
            method, value, reply = random.choice(UNRELATED)
            request = request | {"method": method, "v": value}
        if kind < 2:
            noisy.append(request := request | {"id": next(numbers)})
        if request["to"] in lives:
            call = next(numbers)
            noisy.append(
                {"e": "deliver", "id": request["id"], "call": call, "life": lives[request["to"]]}
            )
            noisy += [{"e": "handled", "call": call, "v": reply}] * (reply is not None)
    return noisy
