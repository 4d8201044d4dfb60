"""Finds the voters of an etcd cluster when the proxy begins to record its Raft messages.

The later check needs them to count quorums, and the messages do not show them if the cluster is
older than the recording. So the proxy asks each member's peer port for ``/members``, as a joining
member does, before it passes the first message on. An answer reflects the membership changes that
its member has applied.
"""

import asyncio
import http.client
from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import NamedTuple

import msgspec

from model_check.wire.proxy.members import ProxiedMember, member_at
from model_check.wire.proxy.raftpb import MemberId
from raft_ref.cluster.io.settings import Address
from raft_ref.support.limits import MAX_TEXT

ATTEMPTS = 10
RETRY_SECONDS = 0.2
"""The pause before asking again. A member that has just started is still applying its log."""
_ANSWER_SECONDS = 1.0


class ListedMember(msgspec.Struct):
    """A member in etcd's JSON: in an answer, or in the context of a change."""

    id: MemberId
    peer_urls: list[str] = msgspec.field(name="peerURLs", default=[])
    client_urls: list[str] = msgspec.field(name="clientURLs", default=[])
    """The URLs for clients; empty until the member has announced them through the log."""
    is_learner: bool = msgspec.field(name="isLearner", default=False)


class FirstMembers(NamedTuple):
    """The configuration at the beginning of a recording."""

    members: Mapping[MemberId, ProxiedMember]
    voters: Sequence[MemberId]
    is_new: bool
    """Whether no member has applied anything that a leader has sent."""


class UnknownVoters(Exception):
    """The voters cannot be told. The text says why."""


async def first_members(members: Sequence[ProxiedMember]) -> FirstMembers | None:
    """Return the configuration on which all running members agree. Return None while they are no
    majority of its voters: the other members may know a later configuration.

    Raises:
        UnknownVoters: if none answers, if they disagree, or if a member bypasses the proxy.
    """
    answers: list[list[ListedMember]] = []
    for _ in range(ATTEMPTS):
        asked = await asyncio.gather(
            *(asyncio.to_thread(_fetch_members, member.peer) for member in members)
        )
        answering = [member for member, answer in zip(members, asked, strict=True) if answer]
        answers = [*filter(None, asked)]
        configurations = {
            frozenset((member.id, member.is_learner) for member in answer) for answer in answers
        }
        if len(configurations) == 1:
            found = _configuration_from(members, answers)
            heard = sum(found.members[voter] in answering for voter in found.voters)
            return found if 2 * heard > len(found.voters) else None
        await asyncio.sleep(RETRY_SECONDS)
    if answers:
        raise UnknownVoters("the members list different members; record again when they agree")
    raise UnknownVoters("no member answers GET /members on its peer port")


def _configuration_from(
    members: Sequence[ProxiedMember], answers: list[list[ListedMember]]
) -> FirstMembers:
    """Build the configuration from answers that agree, matching each member ID to its proxy
    port."""
    found = {}
    for listed in (entry for answer in answers for entry in answer):
        member = member_at(members, listed.peer_urls)
        if member is None:
            raise UnknownVoters(f"member {listed.id:x} has a peer URL that is not the proxy's")
        found[listed.id] = member
    voters = [entry.id for entry in answers[0] if not entry.is_learner]
    is_new = not any(entry.client_urls for answer in answers for entry in answer)
    return FirstMembers(found, voters, is_new)


def _fetch_members(address: Address) -> list[ListedMember] | None:
    """Return the members that the member at ``address`` lists; None without a valid answer."""
    try:
        with closing(http.client.HTTPConnection(*address, timeout=_ANSWER_SECONDS)) as connection:
            connection.request("GET", "/members")
            with connection.getresponse() as response:
                return msgspec.json.decode(response.read(MAX_TEXT), type=list[ListedMember])
    except OSError, http.client.HTTPException, msgspec.DecodeError:
        return None
